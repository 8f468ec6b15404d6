import Testing

@testable import Check

@Suite struct NodeStartTests {
    private func failure(exit: String? = nil, log: [String] = []) -> NodeStart.Failure {
        NodeStart.Failure(exit: exit, log: NodeControl.Log(lines: log, crash: nil))
    }

    @Test func aFindingSaysHowFarTheProgramCame() {
        var failure = failure()
        var received: [String] { failure.finding(expected: "").received }
        #expect(received == ["no connection; the program is running"])
        failure.reason = "listens on port 3000"
        #expect(received == ["no connection; the program is running, but listens on port 3000"])
        failure.isListening = true
        #expect(received == ["the program accepts the connection, but does not speak WebSocket"])
        failure.hasOpened = true
        #expect(received == ["the program closes each connection at once"])
    }

    @Test func anExitExplainsAClosedConnection() {
        var failure = failure(exit: "code 1", log: ["bye"])
        failure.hasOpened = true
        #expect(
            failure.finding(expected: "")
                == Finding(expected: "", received: ["the program exits (code 1)"], log: ["bye"])
        )
    }

    @Test func theHintPointsToTheLogOnlyIfItHasLines() {
        #expect(failure(exit: "code 1").hint?.contains("without a message") == true)
        #expect(failure(exit: "code 1", log: ["bye"]).hint?.contains("last lines of its log") == true)
        #expect(failure(exit: "code 0", log: ["bye"]).hint?.hasPrefix("The program ends without an error.") == true)
    }

    @Test(arguments: ["Error: listen EADDRINUSE", "OSError: [Errno 98] Address already in use"])
    func aPortInUseGetsTheHintOfTheRule(line: String) {
        #expect(failure(exit: "code 1", log: [line]).hint == nil)
    }
}
