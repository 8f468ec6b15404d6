import BuiltInNode
import Posix

// The `node-worker` executable: one node of the mesh. The gossip protocol is in Sources/Mesh/Gossip, which only decides.
// Sources/Mesh/BuiltInNode connects it to sockets and to the pool's file, beginning with `WorkerProcess`.
//
// A node does not supervise itself. The daemon in Sources/Cluster/Daemon starts it, and restarts it after a crash.

CurrentProcess.exit(WorkerProcess.run(Array(CommandLine.arguments.dropFirst())))
