import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Cleans up after each life of a copy for `hunt` or `check`, so that the next life starts afresh and no shared memory
/// stays on the machine. ``Enclosure`` describes the other parts of a copy.
///
/// The daemon kills the nodes of a copy, because a graceful stop would slow each life. Shared memory outlives a killed
/// process, so this class records which objects a node holds, and removes them after the kill. If a new object has no
/// known holder, the node gets its stop signal instead and can remove the object itself.
///
/// The copies of `run` and `maelstrom test` have only one life, so their nodes always get the stop signal.
package final class CopyCleaner {
    package let root: TemporaryRoot
    package let enclosure: Enclosure
    package var otherCommand: OtherCommand?
    private var baseline: CopyBaseline?
    /// The shared memory that was there when the life began.
    private var foreign = SharedMemory.all()
    /// The newer shared memory that nodes held when they were killed.
    private var held: Set<SharedMemory> = []
    /// The processes that got their stop signal in this life.
    private var asked: Set<Int32> = []
    /// Whether a node has ignored its stop signal until the timeout. Later lives then skip that wait.
    private var ignoresSignal = false

    /// Returns nil for a cluster that is meant to last.
    package init?(of layout: Layout) throws(SystemCallError) {
        guard let root = try TemporaryRoot(around: layout) else { return nil }
        self.root = root
        enclosure = try Enclosure(describedIn: root.path)
        baseline = root.isForRun ? nil : try CopyBaseline(of: enclosure, layout)
    }

    /// Returns the signal that the processes of a node get instead of `signal`.
    ///
    /// - Parameter isOrderly: whether a story stops the node, which then gets its stop signal.
    package func substitute(for signal: Signal, to leader: Int32, isOrderly: Bool) -> Signal {
        let keepsSignal = isOrderly || root.stopsGracefully
        if signal == .pause || signal == .resume { return signal }
        if signal == .kill, asked.contains(leader) { ignoresSignal = true }
        let new = SharedMemory.all().subtracting(foreign)
        if new.isEmpty { return keepsSignal ? signal : .kill }
        held.formUnion(SharedMemory.held(among: new, by: ProcessTree.members(under: leader)))
        if keepsSignal { return signal }
        if signal == .kill || ignoresSignal || new.isSubset(of: held) { return .kill }
        asked.insert(leader)
        return signal
    }

    /// Removes the shared memory of killed nodes. No process of the copy may run.
    package func removeSharedMemory() throws(SystemCallError) {
        try SharedMemory.removeAbandoned(among: held)
        (held, asked, foreign) = ([], [], SharedMemory.all())
    }

    /// Keeps the files that the hooks `init` and `setup` have written outside the nodes' folders, such as a
    /// certificate, for all lives.
    func keepChanges() throws(SystemCallError) {
        try baseline?.keepChanges(copyingTo: "\(root.path)/initialised")
    }

    /// Undoes what a life has left outside the nodes' folders. No process of the copy may run.
    package func restore() throws(SystemCallError) {
        try removeSharedMemory()
        try baseline?.restore()
    }
}

extension OtherCommand {
    package var program: NodeProgram { NodeProgram(command: command, key: "the command of the old version") }
}
