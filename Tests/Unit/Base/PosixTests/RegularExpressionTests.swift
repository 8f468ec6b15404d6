import Basics
import Glibc
import Posix
import Testing

struct RegularExpressionTests {
    private static let lines = ["v1 xv2 v33x <v4>", #"{"a":{1}} a{1 aaa"#, #"(b) a-] \ 'v5'"#, "v6"]

    private func grep(_ flags: String, _ expression: String) throws -> [String] {
        let input = Self.lines.map(ReadableText.forShell).joined(separator: " ")
        let command = "printf '%s\\n' \(input) | LC_ALL=C grep \(flags) -e \(ReadableText.forShell(expression))"
        let pipe = try #require(popen(command, "r"))
        defer { pclose(pipe) }
        let bytes = Array(AnyIterator { UInt8(exactly: fgetc(pipe)) })
        return bytes.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
    }

    @Test(arguments: [
        #"\<v[0-9]+\>"#, #"\<."#, #".\>"#, #"\bv.\B"#, #"\`v."#, #"v.\'"#, "^.|.$", "xv{,}", "a{,2}a", "a{2,}", "a{1",
        #":{1"#, #"\{"a":{"#, "[[=a=](]", "[[.].]{]", "[]a-]+", "[^[:alnum:] ]", #"\(\w\)\s\S"#, #"\\"#, "<v.>",
    ])
    func findsWhatGrepFinds(expression: String) throws {
        let found = try RegularExpression(perlStyle: expression).captures(in: Self.lines.joined(separator: "\n"))
        #expect(try !found.isEmpty && found == grep("-Eo", expression))
        #expect(try Self.lines.filter(RegularExpression(expression).matches) == grep("-E", expression))
    }

    @Test(arguments: [#"(a)\1"#, #"[\]"#, "3+?x"])
    func perlStyleRefusesWhatItCannotReadAsGrepDoes(expression: String) throws {
        #expect(throws: InvalidExpression.self) { _ = try RegularExpression(perlStyle: expression) }
        #expect(try Self.lines.filter(RegularExpression(expression).matches) == grep("-E", expression))
    }

    @Test(arguments: [#"\<b\>(v\d)\<\/b\>"#, #"\'(v\d)\'"#, #"\`(v\d)\`"#])
    func anEscapedSignThatCannotBeAnAnchorIsTheSign(expression: String) throws {
        #expect(try RegularExpression(perlStyle: expression).captures(in: "<b>v1</b> 'v1' `v1`") == ["v1"])
    }

    @Test func readsLinesAndClassesAsGrepDoes() throws {
        #expect(try RegularExpression("x\n^b$").matchesTextOrLine("a\r\nb\nc"))
        #expect(try RegularExpression("b").matches("a\0b"))
        #expect(throws: InvalidExpression.self) { _ = try RegularExpression("[:digit:]") }
    }
}
