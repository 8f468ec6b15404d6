import ControlAPI
import Supervision
import Testing

/// The messages here are those of 0.26.0, and must not follow later changes of the wording.
@Suite struct TextFallbackTests {
    private let shop = NodeLabels.shop

    private func event(_ message: Sentence, state: NodeState? = nil, crash: Sentence? = nil) -> ClusterEvent {
        ClusterEvent(
            cursor: 1,
            time: "",
            kind: .nodeState,
            node: "node-2",
            message: message,
            state: state,
            crash: crash
        )
    }

    /// Returns the text for people of an event that an older daemon has sent.
    private func text(_ kind: ClusterEvent.Kind, _ message: Sentence, of node: String? = nil) throws -> String {
        let event = ClusterEvent(cursor: 1, time: "", kind: kind, node: node, message: message)
        return try ClusterEvent(parsing: event.json.bytes()).message.text(with: shop)
    }

    @Test func eventsOfAnOlderDaemonGetTheirCodes() {
        let shutdown = ClusterEvent(cursor: 1, time: "", kind: .supervisor, message: "the cluster is going down")
        #expect(TextFallback.code(of: shutdown) == .goingDown)
        let gaveUp = event("node-2: failed: gave up after 5 restarts in 10 s", state: .failed)
        #expect(TextFallback.code(of: gaveUp) == .gaveUp)
        let deleted = event("node-2: its folder was deleted; `supervisor up` makes it again")
        #expect(TextFallback.code(of: deleted) == .folderDeleted)
        #expect(TextFallback.code(of: event("node-2: exit code 1; not restarting", state: .failed)) == nil)
    }

    @Test func crashesOfAnOlderDaemonGetTheirExits() {
        func exit(_ text: Sentence, crash: Sentence) -> ClusterEvent.Exit? {
            TextFallback.exit(in: event("node-2: \(text)", crash: crash))
        }
        #expect(exit("exit code 1; restarting now", crash: "exit code 1") == .init(code: 1, isExplained: false))
        #expect(exit("exit code 0; not restarting", crash: "ended by itself") == .init(code: 0, isExplained: true))
        let killed: Sentence = "killed by SIGSEGV"
        #expect(exit("\(killed); restarting in 1 s", crash: killed) == .init(code: nil, isExplained: false))
        #expect(exit("stopped (\(killed))", crash: "SIGSEGV while stopping") == nil)
    }

    @Test func errorsOfAnOlderDaemonGetTheirReasons() {
        let unreachable = APIError(.unavailable, "cannot submit to node-1: expected 101")
        #expect(TextFallback.reason(of: unreachable) == .programUnreachable)
        #expect(TextFallback.reason(of: APIError(.unavailable, "node-1 is stopped, not ready")) == nil)
    }

    @Test func codesSurviveTheWayThroughJSON() throws {
        var sent = event("any words", state: .failed, crash: "any reason")
        sent.code = .gaveUp
        for code in [3, nil] {
            sent.exit = ClusterEvent.Exit(code: code, isExplained: true)
            #expect(try ClusterEvent(parsing: sent.json.bytes()) == sent)
        }
        let error = APIError(.conflict, "any words", reason: .startupTimedOut)
        #expect(try APIError(parsing: error.json.bytes()) == error)
    }

    @Test func sentencesChangeButPathsKeysAndQuotedLogsDoNot() {
        #expect(
            TextFallback.sentence("node-1 to node-3 wait for node-1 (db).").text(with: shop)
                == "db, web-1 and web-2 wait for db."
        )
        #expect(TextFallback.sentence("from node-1 to node-3").text(with: shop) == "from db to web-2")
        let literal = "/a/node-1 overrides.node-1 node-1:80 node-1.json node-1: {port: 1} node-12\n    I am node-1"
        #expect(TextFallback.sentence(literal).text(with: shop) == literal)
    }

    @Test func aClauseAfterARangeIsNotPartOfItsList() {
        let text = "waits for node-1 to node-3, node-1 hangs and more"
        #expect(TextFallback.sentence(text).text(with: shop) == "waits for db, web-1 and web-2, db hangs and more")
    }

    @Test func commandsAndPathsInAnEventStayUsable() throws {
        #expect(try text(.warning, "node-1: try start node-1", of: "node-1") == "db: try start db")
        #expect(try text(.warning, "node-1/.env is missing", of: "node-1") == "node-1/.env is missing")
    }

    @Test func faultsNameTheirNodes() throws {
        #expect(try text(.faults, "set: partitioned 1 | 2,3") == "set: partitioned db | web-1,web-2")
        #expect(try text(.faults, "set: 1 → 2: delayed by 3 ms") == "set: db → web-1: delayed by 3 ms")
        #expect(try text(.faults, "set: faults of 2 more links") == "set: faults of 2 more links")
    }
}
