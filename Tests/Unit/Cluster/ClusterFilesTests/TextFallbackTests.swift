import ControlAPI
import Supervision
import Testing

@testable import ClusterFiles

/// The messages here are those of 0.26.0, and must not follow later changes of the wording.
@Suite struct TextFallbackTests {
    private func event(_ message: String, state: NodeState? = nil, crash: String? = nil) -> ClusterEvent {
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
        func exit(_ text: String, crash: String) -> ClusterEvent.Exit? {
            TextFallback.exit(in: event("node-2: \(text)", crash: crash))
        }
        #expect(exit("exit code 1; restarting now", crash: "exit code 1") == .init(code: 1, isExplained: false))
        #expect(exit("exit code 0; not restarting", crash: "ended by itself") == .init(code: 0, isExplained: true))
        let killed = "killed by SIGSEGV"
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
}
