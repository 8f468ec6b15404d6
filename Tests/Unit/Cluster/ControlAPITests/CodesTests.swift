import ControlAPI
import TestSupport
import Testing

@Suite struct CodesTests {
    @Test(arguments: [3, nil]) func anEventKeepsItsCodeAndItsExitInJSON(exitCode: Int?) throws {
        let sent = ClusterEvent(
            cursor: 1,
            time: "",
            kind: .nodeState,
            code: .gaveUp,
            node: "node-2",
            message: "any words",
            crash: "any reason",
            exit: ClusterEvent.Exit(code: exitCode, isExplained: true, blame: .error)
        )
        #expect(try ClusterEvent(parsing: sent.json.bytes()) == sent)
    }

    @Test func anErrorKeepsItsReasonInJSON() throws {
        let error = APIError(.conflict, "any words", reason: .startupTimedOut)
        #expect(try APIError(parsing: error.json.bytes()) == error)
    }

    @Test func onlyThePathPrefixOfThisBuildLeadsToARoute() {
        let match = { Route.match(method: "POST", path: "\($0 as String)/v1/down") }
        #expect(match("") == .operation(.down, name: nil))
        #expect(match(Version.pathPrefix) == .operation(.down, name: nil))
        #expect(match("/compatibility-\(Version.compatibility + 1)") == .unknown)
        #expect(match(Version.pathPrefix + "0") == .unknown)
    }
}
