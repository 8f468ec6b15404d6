import Basics
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix

// A killed process loses nothing that it has written, because the kernel still has it. To imitate a power cut without
// root, the daemon remembers what each file held when it was last synchronised, and puts that back after the kill.
//
//     NodeCalls     passes on each call that opens, sizes, renames or synchronises a file; CommandCalls, the syncs of
//                   hooks and clients
//     PageCache     decides which files are followed, and when their changes count as being on the disk
//     WrittenFile   one followed file: its last synced content (FileImage) and later synchronous writes (DurableWrites)
//     PowerCut      kills nodes, waits for their last process, and has the PageCache lose their changes
//
// docs/reference/power.md describes the model.

/// Cuts the power of some nodes.
struct PowerCut {
    private static let timeout: Duration = .seconds(10)

    let parts: SharedParts
    let gate: StartGate
    let cache: PageCache
    let nodes: [Node]
    /// How long the nodes stay dead; nil to let the restart policy decide.
    let downtime: Duration?
    let tear: FileTear

    func begin(done: @escaping (Result<PowerCutResult, APIError>) -> Void) {
        let (others, now) = (watchProcesses(), parts.waiters.loop.now)
        let restartAt = downtime.map { now + $0 }
        let spawns = nodes.map(\.process?.spawn)
        gate.hold(nodes)
        for node in nodes {
            // The lifecycle refuses if the node has no process. Its files still have something to lose.
            node.kill(until: restartAt)
        }
        let areGone = {
            others.isEmpty() && zip(nodes, spawns).allSatisfy { $0.process == nil || $0.process?.spawn != $1 }
        }
        _ = others.isEmpty()
        parts.waiters.once(areGone, orAfter: Self.timeout) {
            let result = Result { () throws(APIError) in
                guard areGone() else {
                    throw APIError(.conflict, "processes have not exited after SIGKILL; no file was changed")
                }
                return try loseChanges()
            }
            others.cancel()
            done(result)
            gate.endHold(of: nodes)
        }
    }

    /// Returns a watcher for the processes that the lifecycle does not kill, because they have left the node's group.
    /// Some overwrite their environment too, as PostgreSQL's do, and are known only as long as their parent lives.
    private func watchProcesses() -> Orphans {
        let leaders = nodes.compactMap(\.process).filter { !$0.isReaped }.map(\.pid)
        var descendants = leaders.flatMap { ProcessTree.members(under: $0).dropFirst() }.compactMap {
            try? ProcessStat.read(pid: $0)
        }
        let markers = nodes.map { parts.layout.marker(of: $0.name) }
        return Orphans(
            loop: parts.waiters.loop,
            find: { [parts] () throws(SystemCallError) in
                let marked = try ProcessMarker.processes(of: parts.layout)
                return exchange(&descendants, with: [])
                    + markers.flatMap { marked[$0] ?? [] }.filter { !leaders.contains($0.pid) }
            },
            emptied: { [parts] in parts.waiters.hasChanged = true }
        )
    }

    private func loseChanges() throws(APIError) -> PowerCutResult {
        var result = PowerCutResult(nodes: nodes.map(\.name))
        for node in nodes {
            try withAPIError(
                .internalError,
                "the nodes are killed, but not all files of \(node: node.name) were put back"
            ) {
                try cache.lose(changesOf: node.name, tear: tear, into: &result)
            }
            let lost = result.losses.filter { $0.node == node.name }.map(\.sentence)
            let message: Sentence =
                "\(node: node.name): power cut; \(lost.isEmpty ? "nothing is lost" : ReadableText.few(lost))"
            parts.events.record(.faults, node: node.name, message: message)
        }
        return result
    }
}
