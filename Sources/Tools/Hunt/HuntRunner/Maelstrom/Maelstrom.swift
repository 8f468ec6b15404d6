import Basics
import ClusterConfig
import CommandKit
import Posix

// `maelstrom test` runs clients and faults against a temporary cluster whose nodes speak Maelstrom's protocol.
//
//     TestSetup       reads Maelstrom's command line
//     MaelstromTest   starts the nodes, lets TestClients ask and a StoryPlayer make the faults, and makes the final reads
//     TestEnding      decides when those end, and gives the verdict
//     NodeWatch       learns from the daemon when nodes are ready, crash or break the protocol
//     TestResult      what has come of it; a TestReport prints it
//     TestFolder      saves the logs and the history, and the TestPage of a failure

extension Verb {
    package static let maelstrom = Verb(
        name: "maelstrom",
        summary: "test a node that speaks Maelstrom's protocol, as in Gossip Glomers",
        operands: "test [ARGUMENT…]",
        operandCount: 1...Int.max,
        options: TestSetup.options,
        details: """
            Takes the command lines of Maelstrom, and needs no cluster.yaml. Starts your program several times, carries the
            JSON lines that the nodes write, and plays their clients. Arguments go to your program. Exits with code 0 if the
            nodes' replies are valid, with 1 if they are not, and with 7 if the test cannot tell. The logs, and a page that
            shows a failure, are saved in store/latest.

            The workloads are \(ReadableText.list(MaelstromPlan.Workload.allCases.map(\.rawValue))).

            With `maelstrom: WORKLOAD` in cluster.yaml, `up` and `hunt` run the same program.
            """,
        examples: [
            ("maelstrom test -w echo --bin ./node.py --node-count 1 --time-limit 10", "the first challenge"),
            (
                "maelstrom test -w broadcast --bin ./node.py --time-limit 20 --nemesis partition",
                "with a failing network"
            ),
        ],
        run: { invocation throws(Failure) in
            let setup = try TestSetup(invocation)
            CurrentProcess.raiseDescriptorLimit()
            do throws(Failure) {
                try MaelstromTest.run(setup)
            } catch {
                // The usual advice is about a cluster that stays, and this one is gone by now.
                if error.exitCode == .noCluster { throw NodeWatch.daemonHasExited }
                // Exit code 1 says that the program is wrong. Our own failures, such as a full disk, exit as unknown.
                throw error.exitCode == .failed && error != .silent(.failed) ? error.exiting(with: .unknown) : error
            }
        }
    )
}
