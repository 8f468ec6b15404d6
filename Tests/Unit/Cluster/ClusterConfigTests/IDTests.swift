import ClusterConfig
import Testing

@Suite struct IDTests {
    private static let peers = """
        lists: {peers: {each: "{{ id }}"}, names: {each: "{{name}}"}}
        worker: {env: {PEERS: "{{list.peers}}"}}

        """

    @Test func blanksAroundAnIDAreDropped() {
        #expect(PrintedID(lines: [" a/b+c=\r"]) == .valid("a/b+c="))
    }

    @Test(arguments: [
        ([], "no id"), (["secret", "public"], "several lines"), (["Device ID: X"], "'Device ID: X'"),
        (["a\0"], "binary data"), (["\u{FFFD}"], "binary data"), ([String(repeating: "a", count: 4_097)], "4096 bytes"),
    ])
    func otherOutputIsRefused(lines: [String], part: String) {
        let reason = if case .invalid(let reason) = PrintedID(lines: lines) { reason } else { "" }
        #expect(reason.contains(part) && !reason.contains("secret"))
    }

    @Test(arguments: ["{{id}}", "{{list.peers}}", "{{env.PEERS}}"])
    func theHookCannotUseIDs(text: String) throws {
        #expect(try errors(Self.peers + "hooks: {init: [echo, '\(text)']}")[0].contains("cannot use {{id}}"))
    }

    @Test func theHookCanUseOtherLists() throws {
        let read = try plan(Self.peers + "hooks: {init: [echo, '{{list.names}}', '{{{{id}}']}")
        #expect(try plan(read.yaml) == read)
    }

    @Test func withoutTheHookOnlyCommandsAndVariablesPassThePlaceholderOn() throws {
        #expect(try errors(Self.peers)[0].contains("add hooks.init"))
        let read = try plan("worker: {command: [db, '{{id}}']}")
        #expect(try read.node(1).filled(among: []).program.command == ["db", "{{id}}"])
        #expect(read.warnings.first?.contains("add hooks.init") == true)
    }

    private func values(id: String) throws -> TemplateValues {
        let read = try plan(Self.peers + "hooks: {init: [keygen]}")
        var node = read.node(1)
        node.id = .known(id)
        return node.values(among: [node])
    }

    @Test(arguments: [
        ["sh", "-c", "echo '{{id}}'"], ["env", "A=1", "/bin/bash", "-o", "pipefail", "-lc", "echo {{env.PEERS}}"],
        ["sh", "-c", "{{list.peers}}"], ["python3", "-c", "print('{{id}}')"], ["node", "-e", "f(`{{id}}`)"],
    ])
    func aScriptGetsOnlyIDsThatAreTextInIt(command: [String]) throws {
        for id in ["$2b$x", "a;b", "`a`", "a'b", "a\"b", "a\\", "a>b", "*", "[a-z]", "~", "#a", "{a,b}", "$\u{301}"] {
            #expect(throws: TemplateError.self) { try values(id: id).fill(command) }
        }
        for id in ["a/b+c=", "AB-12_x.y", "enode://ab@[::1]:30303?discport=0"] {
            #expect(try values(id: id).fill(command).last?.contains(id) == true)
        }
    }

    @Test func argumentsAndDataGetAnyID() throws {
        let values = try values(id: "$a;")
        #expect(try values.fill(["sh", "-c", "db $1", "sh", "--id={{id}}"]).last == "--id=$a;")
        func render(_ path: String, _ text: String) throws -> [TemplateFile] {
            try NodeTemplate(files: [TemplateFile(path: path, contents: Array(text.utf8))]).render(values)
        }
        #expect(try render("db.conf.template", "{{id}}").contains { $0.contents == Array("$a;".utf8) })
        #expect(throws: TemplateError.self) { try render("start.sh.template", "db {{id}}") }
        #expect(throws: TemplateError.self) { try render("start.template", "#!/bin/sh\ndb {{id}}") }
    }

    @Test func clonesWouldShareTheirKeys() throws {
        #expect(try errors("template: node-1\nhooks: {init: [keygen]}")[0].contains("would get copies of its keys"))
    }
}
