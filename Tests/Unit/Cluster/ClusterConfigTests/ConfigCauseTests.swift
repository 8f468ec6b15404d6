import ClusterConfig
import Testing

@Suite("Errors in cluster.yaml")
struct ConfigCauseTests {
    @Test(
        arguments: [
            ("worker:\n  command: [node, --port={{port}}]", 2, "quote a value with a placeholder"),
            ("worker:\n  command: [node, localhost:{{port}}]", 2, "quote a value with a placeholder"),
            ("worker:\n  env: {A: x{{port}}}", 2, "quote a value with a placeholder"),
            ("worker:\n  command: [jq, .a[0]]", 2, "quote a value that contains brackets"),
            ("nodes:\u{A0}3\nname: lab", 1, "column 7 has a no-break space (U+00A0)"),
            ("nodes: 3\u{A0}", 1, "column 9 has a no-break space"),
            ("mesh:\n\u{A0}\u{A0}degree: 3", 2, "column 1 has a no-break space"),
            ("nodes\u{200B}: 3", 1, "unknown key 'nodes<U+200B>'"),
            ("name: “lab”", 1, "a typographic quote"),
            ("// our lab\nnodes: 3", 1, "a comment begins with #"),
            ("nodes: 3 /* few */", 1, "a comment begins with #"),
            ("{\n  // our lab\n  \"nodes\": 3}", 3, "a comment begins with #"),
        ]
    )
    func errorsNameTheCause(text: String, line: Int, cause: String) throws {
        let errors = try #require(throws: ConfigErrors.self) { try ClusterPlan.parse(text, file: "f", variables: [:]) }
        let error = try #require(errors.explained(by: Array(text.utf8)).list.first)
        #expect(error.line == line && error.message.contains(cause), "\(error)")
    }

    @Test func aNoBreakSpaceBetweenOrInsideItemsIsNoError() throws {
        let plan = try ClusterPlan.parse("worker: {command: [echo,\u{A0}1\u{A0}km]}", file: "f", variables: [:])
        #expect(plan.worker.command == ["echo", "1\u{A0}km"])
    }
}
