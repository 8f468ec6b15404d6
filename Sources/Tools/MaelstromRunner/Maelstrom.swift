import Basics
import ClusterConfig
import CommandKit
import Posix

// `maelstrom test` runs clients and faults against a temporary cluster whose nodes speak Maelstrom's protocol.
//
//     TestSetup        reads Maelstrom's command line
//     MaelstromTest    starts the nodes, lets TestClients ask and a StoryPlayer make the faults, and makes the final
//                      reads
//     TestEnding       decides when those end, and gives the verdict
//     TestNodeMonitor  learns from the daemon when nodes are ready, crash or break the protocol
//     TestResult       what has come of it; a TestReport prints it
//     TestFolder       saves the logs, the history, a TestSummary, the ResultsFile, and the TestPage of a failure
//
// `maelstrom serve` shows what tests have saved.
//
//     ResultsServer  answers the browser
//     SavedTest      reads the folder of one test, whichever release has written it
//     ResultsPage    makes the HTML

extension Verb {
    package static let maelstrom = Verb(
        name: "maelstrom",
        summary: "test a program that speaks Maelstrom's protocol (Gossip Glomers)",
        operands: "test [ARGUMENT…] | serve",
        operandCount: 1...Int.max,
        options: TestSetup.options + ResultsServer.options,
        details: """
            `maelstrom test` accepts Maelstrom's command line, and needs no cluster.yaml. It starts one copy of your
            program for each node, and delivers the JSON messages between the nodes. It also acts as the clients, and
            sends requests to the nodes. Any arguments other than the options below are passed to your program.

            The exit code is 0 if the nodes' replies are valid, 1 if they are not, and 7 if the test cannot tell. The
            logs, results.edn and a page that shows any failure are saved in store/latest. `maelstrom serve` shows the
            saved tests in your browser.

            The workloads are \(ReadableText.list(MaelstromPlan.Workload.allCases.map(\.rawValue))).

            To run the same program with `up` and `hunt`, write `maelstrom: WORKLOAD` in cluster.yaml.
            """,
        examples: [
            (
                "maelstrom test -w echo --bin ./node.py --node-count 1 --time-limit 10",
                "run the first challenge of Gossip Glomers"
            ),
            (
                "maelstrom test -w broadcast --bin ./node.py --time-limit 20 --nemesis partition",
                "test a broadcast during network partitions"
            ),
            ("maelstrom serve", "list the saved tests at http://localhost:8080"),
        ],
        run: { invocation throws(Failure) in
            switch invocation.arguments.operands[0] {
            case "test":
                try refuse(ResultsServer.options, of: "serve", in: invocation)
                try runTests(TestSetup(invocation))
            case "serve":
                try refuse(TestSetup.options, of: "test", in: invocation)
                try ResultsServer(invocation).run()
            case let word:
                throw .usage(
                    "`maelstrom \(word)` is not supported; type `maelstrom test` or `maelstrom serve`",
                    of: invocation.verb
                )
            }
        }
    )
}

private func refuse(_ options: [CommandOption], of command: String, in invocation: Invocation) throws(Failure) {
    guard let option = options.first(where: invocation.arguments.has) else { return }
    throw .usage("--\(option.name) belongs to `maelstrom \(command)`", of: invocation.verb)
}

/// Runs the tests of `--test-count`, and throws at the first that is not valid.
private func runTests(_ first: TestSetup) throws(Failure) {
    var setup = first
    CurrentProcess.raiseDescriptorLimit()
    for number in 1...setup.testCount {
        if setup.testCount > 1 { setup.invocation.console.note("test \(number) of \(setup.testCount)") }
        do throws(Failure) {
            try MaelstromTest.run(setup)
        } catch {
            // The usual advice is about a cluster that stays, and this one is gone by now.
            if error.exitCode == .noCluster { throw TestNodeMonitor.daemonHasExited }
            // Exit code 1 says that the program is wrong. Our own failures, such as a full disk, exit as unknown.
            throw error.exitCode == .failed && error.kind != .silent ? error.exiting(with: .unknown) : error
        }
        setup.advanceSeed()
    }
}
