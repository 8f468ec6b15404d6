import Testing
import YAML

@Suite("What libraries write")
struct LibraryOutputTests {
    @Test(
        arguments: [
            ("a: one\n  two\n\n  - three\nb: 1", #"{a: "one two\n- three", b: 1}"#),
            ("- one\n  & two # comment\n- 1\n  2", #"["one & two", "1 2"]"#),
            ("{a: [one\n    two, three\n  ], b: c}", #"{a: ["one two", "three"], b: "c"}"#),
            ("--- {a: 1}\n...\n", "{a: 1}"),
            ("a: &id001\n- 1\nb: *id001", "{a: [1], b: [1]}"),
            ("- &x\n  a: 1\n- *x\n- &x 2\n-\n  *x", "[{a: 1}, {a: 1}, 2, 2]"),
            ("{a: &x {b: &y c}, d: [*x, *y]}", #"{a: {b: "c"}, d: [{b: "c"}, "c"]}"#),
        ]
    )
    func isReadAsItWasMeant(source: String, outline: String) throws {
        #expect(try YAMLNode.parse(source).outline == outline)
    }
}
