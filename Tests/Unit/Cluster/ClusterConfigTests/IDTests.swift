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
        (["a\0"], "no text"), (["\u{FFFD}"], "no text"), ([String(repeating: "a", count: 4_097)], "4096 bytes"),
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
        #expect(try read.filled(read.node(1), among: []).program.command == ["db", "{{id}}"])
        #expect(read.warnings.first?.contains("add hooks.init") == true)
    }

    @Test func clonesWouldShareTheirKeys() throws {
        #expect(try errors("template: node-1\nhooks: {init: [keygen]}")[0].contains("its clones would get its keys"))
    }
}
