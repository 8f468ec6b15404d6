import Basics

@testable import ClusterConfig
import Supervision
import Testing

@Suite("The node template")
struct NodeTemplateTests {
    private static let values = {
        let plan = ClusterPlan()
        return plan.node(2).values(among: [plan.node(1), plan.node(2)])
    }()

    private func files(_ texts: [String: String]) -> [TemplateFile] {
        texts.map { TemplateFile(path: $0.key, contents: Array($0.value.utf8)) }
    }

    private func failure(_ texts: [String: String]) throws -> String {
        let error = try #require(throws: TemplateError.self) {
            try NodeTemplate(files: files(texts)).render(Self.values)
        }
        return error.description
    }

    @Test func aFileIsRenderedIfItsNameSaysSoAndCopiedOtherwise() throws {
        let template = try NodeTemplate(files: files([".env.template": "PORT={{port}}", "a/b.txt": "{{port}} {{x}}"]))
        #expect(template.outputPaths == [".env", "a/b.txt"])
        #expect(
            try template.render(Self.values) == [
                TemplateFile(path: ".env", contents: Array("PORT=4002".utf8)),
                TemplateFile(path: "a/b.txt", contents: Array("{{port}} {{x}}".utf8)),
            ]
        )
    }

    @Test func theTemplateGivesTheSameFilesToEveryNodeByDefault() throws {
        let plan = ClusterPlan()
        let template = try NodeTemplate(files: DefaultTemplate.files)
        #expect(template.outputPaths == [".env", "known-peers.json", "transactions.json"])
        for number in 1...3 {
            let folder = try template.render(plan.node(NodeName(number)).values(among: (1...3).map(plan.node)))
            #expect(folder.map(\.path) == template.outputPaths.sorted())
            let settings = DotEnv(folder[0].contents)
            #expect(settings["PORT"] == "400\(number)")
            #expect(settings["MY_PUBLIC_KEY"] == "node-\(number)")
            #expect(
                String(decoding: folder[1].contents, as: UTF8.self)
                    == "[\"ws://localhost:4001\", \"ws://localhost:4003\"]\n"
            )
            #expect(String(decoding: folder[2].contents, as: UTF8.self) == "[]\n")
        }
    }

    @Test func theTemplateCannotMakeOneFileOfTwo() throws {
        let message = try failure([".env": "PORT=4002", "a": "", "a.template": ""])
        #expect(message == "a.template: becomes a, and so does a; keep one of them")
    }

    @Test(arguments: ["/etc/x", "../x", "a//b", "a/./b", "", ".template", "node.log"])
    func theTemplateKeepsToTheNodesFolder(path: String) throws {
        #expect(throws: TemplateError.self) {
            try NodeTemplate(files: [TemplateFile(path: path, contents: [])])
        }
    }

    @Test(
        arguments: [
            (nil, "PORT=4002\n"),
            ("NAME=x", "NAME=x\nPORT=4002\n"),
            ("NAME=x\n", "NAME=x\nPORT=4002\n"),
            ("# PORT=1\nexport PORT=4001\nNAME=x", "# PORT=1\nPORT=4002\nNAME=x"),
            ("  PORT = 4001 # mine\r\nPORTS=1\n", "PORT=4002\nPORTS=1\n"),
            ("\u{FEFF}PORT=1\r\nA=1\r\n", "PORT=4002\nA=1\n"),
            ("A='\nPORT=1\n'", "A='\nPORT=1\n'\nPORT=4002\n"),
        ] as [(String?, String)]
    )
    func theTemplateGivesEachNodeItsOwnPort(given: String?, expected: String) throws {
        let template = try NodeTemplate(files: files(given.map { [".env": $0] } ?? [:]))
        #expect(try template.render(Self.values).map { String(decoding: $0.contents, as: UTF8.self) } == [expected])
    }

    @Test(
        arguments: [("\u{FEFF}{{port}}\r\n", "4002\r\n"), ("#!/bin/sh\r\nls\r\n", "#!/bin/sh\nls\n")]
    )
    func theTemplateKeepsLineEndsExceptInScripts(given: String, expected: String) throws {
        let folder = try NodeTemplate(files: files(["a.template": given])).render(Self.values)
        #expect(folder.last?.contents == Array(expected.utf8))
    }

    @Test func aWrongPlaceholderIsNamedWithItsFileAndPlace() throws {
        #expect(try failure([".env.template": "PORT={{prot}}"]).hasPrefix(".env.template:1:6: unknown placeholder"))
    }

    @Test func onlyTextIsRendered() throws {
        let template = try NodeTemplate(files: [TemplateFile(path: "x.template", contents: [0xFF])])
        let error = try #require(throws: TemplateError.self) { try template.render(Self.values) }
        #expect(error.message.contains("not valid UTF-8"))
    }
}
