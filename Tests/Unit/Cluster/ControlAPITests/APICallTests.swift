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

    @Test func parametersAreEncodedAndAbsentOnesLeftOut() {
        let sender: String? = nil
        let call = APICall(.setTrap, on: "t", ["nth": 2, "half": true, "type": "A&B ü", "from": sender])
        #expect(call.target == "/v1/traps/t?nth=2&half=true&type=A%26B%20%C3%BC")
        #expect(APICall(.status, ["sync": sender]).target == "/v1/status")
    }

    @Test func onlyAGetHasNoBody() {
        #expect([APICall(.status).body, APICall(.reset).body] == [nil, []])
    }
}
