import BuiltInNode
import ClusterConfig
import Daemon
import Posix

// The `supervisor` executable. This target has the command line: `Program` parses it, and runs a verb such as `up`,
// which is in the folder Up.
//
// The supervising is not here. `up` starts this executable a second time, as the daemon, whose code is in
// Sources/Cluster/Daemon. The rules for restarts are in Sources/Cluster/Supervision, and the gossip of the built-in
// node is in Sources/Mesh/Gossip. docs/internals/architecture.md walks through all of them.

// This executable contains the node, so that it works wherever it is copied alone: as `supervisor node-worker`, and
// through a link of that name.
let words = CommandLine.arguments
if let index = words.prefix(2).firstIndex(where: { "/\($0)".hasSuffix("/\(NodeProgram.builtInName)") }),
    index == 0 || words[index] == NodeProgram.builtInName
{
    // The name is only for `ps` and `pkill`.
    try? CurrentProcess.rename(NodeProgram.builtInName)
    CurrentProcess.exit(WorkerProcess.run(Array(words[(index + 1)...])))
}
// `up` starts a copier for each node, and setting up all verbs would double the time that it takes to start.
if words.count == 2, words[1] == NodeOutput.verb { NodeOutput.runCopier() }
CurrentProcess.reserveStandardStreams()
CurrentProcess.exit(Program.run(Array(words.dropFirst())))
