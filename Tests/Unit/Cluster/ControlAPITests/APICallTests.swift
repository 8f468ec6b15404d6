import ControlAPI
import Testing

@Suite struct APICallTests {
    @Test(arguments: Route.Operation.allCases)
    func theDaemonFindsTheOperationThatTheCallerNamed(_ operation: Route.Operation) throws {
        let route = try #require(Route.all.first { $0.operation == operation })
        let name = route.pattern.contains("{") ? "node-2" : nil
        let call = APICall(operation, on: name)
        #expect(Route.match(method: call.method, path: call.target) == .operation(operation, name: name))
    }

    @Test func parametersAreEncodedAndDefaultsLeftOut() {
        let call = APICall(.setTrap, on: "t") {
            $0.nth = 2
            $0.deliversHalf = true
            $0.holdsAll = false
            $0.messageType = "A&B ü"
            $0.delay = .milliseconds(250)
        }
        #expect(call.target == "/v1/traps/t?type=A%26B%20%C3%BC&nth=2&half=true&delay=0.25")
        #expect(APICall(.kill, on: "1") { $0.signal = .hangUp }.target == "/v1/nodes/1/kill?signal=HUP")
        #expect(APICall(.reset).target == "/v1/reset")
    }

    @Test func aQueryHasTheFirstValueOfEachOfItsParameters() throws {
        let query = try APIQuery(.logs, items: [("lines", "all"), ("follow", ""), ("lines", "3"), ("for", "x")])
        var expected = APIQuery(.logs)
        expected.lines = .max
        expected.followsLogs = true
        #expect(query == expected)
    }

    @Test(arguments: [
        (Route.Operation.down, "keep", "yes", "true or false"),
        (.kill, "for", "86401", "seconds, from 0 to 86400"),
        (.kill, "for", "nan", "seconds, from 0 to 86400"),
        (.cutPower, "torn", "1", "a share from 0 to below 1"),
        (.logs, "lines", "-1", "a count, or all"),
        (.releaseGuard, "thread", "0", "the id of a process or thread"),
        (.setTrap, "call", "open", "one of create, sync, rename, truncate, unlink"),
    ])
    func anInvalidParameterIsRefused(operation: Route.Operation, name: String, text: String, expected: String) {
        #expect(throws: DocumentError.badParameter(name: name, text: text, expected: expected)) {
            try APIQuery(operation, items: [(name, text)])
        }
    }

    @Test func onlyAGetHasNoBody() {
        #expect([APICall(.status).body, APICall(.reset).body] == [nil, []])
    }
}
