import ClusterFiles
import Posix
import Signals

/// The daemon's part in a copy for `hunt` or `check`: it ends each life so that nothing of it reaches the next one, or stays
/// on the machine. ``Enclosure`` has the map of the other parts.
///
/// Lives are short and many, so nodes are killed instead of stopped. But shared memory outlives its process. What a node
/// holds is noted before the kill, and removed afterwards. Of shared memory that nobody holds the owner is unknown, so
/// then the node gets its stop signal, and removes what is its own.
final class TemporaryCopy {
    let root: TemporaryRoot
    let enclosure: Enclosure
    private var baseline: CopyBaseline
    /// The shared memory that was there when the life began.
    private var foreign = SharedMemory.all()
    /// The newer shared memory that nodes held when they were killed.
    private var held: Set<SharedMemory> = []
    /// The processes that got their stop signal in this life.
    private var asked: Set<Int32> = []
    /// Whether one of them had to be killed all the same. Other programs' shared memory must not cost each life a timeout.
    private var ignoresSignal = false

    /// Returns nil for a cluster that is meant to last.
    init?(of layout: Layout) throws(SystemCallError) {
        guard let root = try TemporaryRoot(around: layout) else { return nil }
        self.root = root
        enclosure = try Enclosure(describedIn: root.path)
        baseline = try CopyBaseline(of: enclosure, layout)
    }

    /// Returns the signal that the processes of a node get instead of `signal`.
    func substitute(for signal: Signal, to leader: Int32) -> Signal {
        if signal == .pause || signal == .resume { return signal }
        if signal == .kill, asked.contains(leader) { ignoresSignal = true }
        let new = SharedMemory.all().subtracting(foreign)
        if new.isEmpty { return .kill }
        held.formUnion(SharedMemory.held(among: new, by: ProcessTree.members(under: leader)))
        if signal == .kill || ignoresSignal || new.isSubset(of: held) { return .kill }
        asked.insert(leader)
        return signal
    }

    /// Removes the shared memory of killed nodes. No process of the copy may run.
    func removeSharedMemory() throws(SystemCallError) {
        try SharedMemory.removeAbandoned(among: held)
        (held, asked, foreign) = ([], [], SharedMemory.all())
    }

    /// Undoes what a life has left outside the nodes' folders. No process of the copy may run.
    func restore() throws(SystemCallError) {
        try removeSharedMemory()
        try baseline.restore()
    }
}
