import ControlAPI
import Posix

/// Swaps the contents of an entry with whatever is in their place.
///
/// A swap takes many renames, and the daemon may be killed between any two of them. So the daemon first writes the
/// new state to next-state.json in the entry, as a journal. A daemon that finds this file at its start finishes the swap.
extension Bin {
    private func nextStatePath(in entry: BinEntry) -> String { "\(entry.path)/next-state.json" }

    /// Before you call this, save the state file and stop the nodes that the entry replaces.
    ///
    /// - Parameters:
    ///   - displaced: a new entry, which gets the folders of the nodes that `next` lacks, and whatever is in the way.
    ///   - next: the cluster's state after the swap.
    package func swap(_ entry: BinEntry, with displaced: BinEntry, leadingTo next: ClusterRecord) throws(APIError) {
        try withAPIError(.internalError, "cannot write the cluster's state") {
            try StateFile.save(next, at: nextStatePath(in: entry))
        }
        try finishSwap(of: entry, with: displaced, leadingTo: next)
    }

    /// Call this under the daemon's lock, before the state file is read.
    package func finishInterruptedSwap() throws(APIError) {
        let entries = try withAPIError(.internalError, "cannot read the bin") { try allEntries() }
        guard let displaced = entries.first(where: { $0.command == .undelete }) else { return }
        for entry in entries {
            guard let next = try StateFile.load(at: nextStatePath(in: entry)) else { continue }
            try finishSwap(of: entry, with: displaced, leadingTo: next)
        }
    }

    /// Each step can be repeated.
    private func finishSwap(of entry: BinEntry, with displaced: BinEntry, leadingTo next: ClusterRecord)
        throws(APIError)
    {
        let staying = Set(next.nodes.map(\.name))
        let leaving = (try displaced.record()?.nodes ?? []).map(\.name).filter { !staying.contains($0) }
        func makeWay(for item: BinEntry.Item) throws(SystemCallError) {
            if try FileInfo.ifExists(at: item.place(in: layout)) != nil { try displaced.take(item, from: layout) }
        }
        try withAPIError(.internalError, "cannot bring back all of \(entry.path)") {
            // Delete the journal after an error too. Replaying it later would undo newer changes to the cluster.
            defer { DaemonLog.noting { try File.remove(nextStatePath(in: entry)) } }
            for node in leaving { try makeWay(for: .folder(ofNode: node)) }
            for item in try entry.items() {
                try makeWay(for: item)
                try Tree.move(entry.path(of: item), to: item.place(in: layout))
            }
            try File.rename(nextStatePath(in: entry), to: layout.statePath)
            try erase(entry)
            if try displaced.items().isEmpty { try erase(displaced) }
        }
    }
}
