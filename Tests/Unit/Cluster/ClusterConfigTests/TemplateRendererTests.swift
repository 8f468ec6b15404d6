import ClusterConfig
import Testing

@Suite("Placeholders")
struct TemplateRendererTests {
    private static let values = {
        var plan = ClusterPlan()
        plan.worker.environment = ["LOG_LEVEL": "info", "KEY": "{{list.peers}}", "BRACES": "{{{{port}}"]
        plan.worker.ports = ["client", "admin"]
        var list = NodeList()
        list.each = "{{name}}=:{{port.admin}}"
        plan.lists["json"] = list
        list.separator = ","
        for (name, members) in [("all", NodeList.Members.all), ("earlier", .earlier), ("peers", .others)] {
            list.members = members
            plan.lists[name] = list
        }
        list.members = .known
        plan.lists["known"] = list
        return plan.node(2).values(among: (1...4).map(plan.node))
    }()

    private func render(_ text: String) throws -> String {
        try TemplateRenderer.render(text, values: Self.values, file: "x.template")
    }

    @Test(
        arguments: [
            ("", ""),
            ("no placeholder {", "no placeholder {"),
            ("{{port}}", "4002"),
            ("{{ name }}/{{\tnumber}}", "node-2/2"),
            ("<{{address}}>", "<ws://localhost:4002>"),
            ("{{known_peers}}", #"["ws://localhost:4001", "ws://localhost:4003"]"#),
            ("{{env.LOG_LEVEL}}", "info"),
            ("{{port.client}} {{port.admin}}", "5002 6002"),
            ("{{number - 1}} {{port+10}} {{ port.client -2 }}", "1 4012 5000"),
            ("{{list.all}}", "node-1=:6001,node-2=:6002,node-3=:6003,node-4=:6004"),
            ("{{list.earlier}}", "node-1=:6001"),
            ("{{list.known}}", "node-1=:6001,node-3=:6003"),
            ("{{list.json}}", #"["node-1=:6001", "node-2=:6002", "node-3=:6003", "node-4=:6004"]"#),
            ("{{env.KEY}}", "node-1=:6001,node-3=:6003,node-4=:6004"),
            ("{\"a\":{\"port\":{{port}}}}\r\n", "{\"a\":{\"port\":4002}}\r\n"),
            ("{{{{port}}", "{{port}}"),
            ("{{{{{{port}}", "{{4002"),
            ("é{{port}}é", "é4002é"),
        ]
    )
    func placeholdersAreFilledIn(text: String, result: String) throws {
        #expect(try render(text) == result)
    }

    @Test func placeholdersAreNotLookedForInWhatWasFilledIn() throws {
        #expect(try render("{{env.BRACES}}") == "{{port}}")
    }

    @Test(
        arguments: [
            ("{{prot}}", "1:1", "unknown placeholder {{prot}}; did you mean port?"),
            ("a\né {{ knownpeers }}", "2:3", "did you mean known_peers?"),
            ("{{}}", "1:1", "unknown placeholder {{}}"),
            (
                "{{env.LOGLEVEL}}", "1:1",
                "is set neither in worker.env nor in overrides.node-2.env; did you mean env.LOG_LEVEL?"
            ),
            ("{{env.}}", "1:1", "is set neither"),
            ("{{port.clint}}", "1:1", "{{port.clint}} is not a port in worker.ports; did you mean port.client?"),
            ("{{list.al}}", "1:1", "{{list.al}} is not defined under `lists`; did you mean list.all?"),
            ("{{name - 1}}", "1:1", "{{name - 1}}: '+' and '-' work only with ports and numbers"),
            ("{{number - x}}", "1:1", "expected a whole number after '-'"),
            ("{{numbr - 1}}", "1:1", "unknown placeholder {{numbr}}; did you mean number?"),
            ("{{env}}", "1:1", "unknown placeholder"),
            ("{{{port}}}", "1:1", "unknown placeholder {{{port}}"),
            ("x{{port", "1:2", "has no '}}' on the same line"),
            ("x{{port\n}}", "1:2", "has no '}}' on the same line"),
            ("x{{port}", "1:2", "has no '}}' on the same line"),
        ]
    )
    func placeholdersThatAreWrongAreNamedWithTheirPlace(text: String, place: String, message: String) throws {
        let error = try #require(throws: TemplateError.self) { try render(text) }
        #expect(error.description.hasPrefix("x.template:\(place): "))
        #expect(error.message.contains(message), "\(error)")
    }
}
