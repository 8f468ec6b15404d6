import ClusterFiles
import CommandKit
import EventLoop
import HuntSearch
import Posix
import Workload

/// The clusters of a hunt. It makes another whenever a life needs one, and watches the machine for its ``Crowd``.
final class ClusterPool {
    /// Each trap of a race takes a connection to the daemon. The crowd grows only if all its lives can have this many.
    private static let descriptorsPerLife = 160

    private(set) var clusters: [HuntedCluster] = []
    var crowd: Crowd

    private let setup: HuntSetup
    private let loop: HuntLoop
    private let machine = Machine.current
    private var ticks = (idle: 0, all: 0)
    private var firstFreeBytes: [Double]?
    private lazy var timer = DeadlineTimer(loop.transport.loop) { [unowned self] in watch() }

    init(_ setup: HuntSetup, _ loop: HuntLoop) {
        (self.setup, self.loop) = (setup, loop)
        let hasDescriptors = CurrentProcess.maxDescriptors >= Crowd.maxLives * Self.descriptorsPerLife
        crowd = Crowd(width: setup.clusterCount, grows: !setup.isClusterCountFixed && hasDescriptors)
        watch()
    }

    /// Returns a cluster that none of these lives uses.
    func cluster(besides lives: [Life]) throws(Failure) -> HuntedCluster {
        if let free = clusters.first(where: { cluster in !lives.contains { $0.cluster === cluster } }) { return free }
        let cluster = try HuntedCluster(setup, like: clusters.first, loop)
        clusters.append(cluster)
        let started = try cluster.start()
        // All clusters of a hunt are copies of the same project and skip the same jobs, so only the first reports them.
        if clusters.count == 1 { started.noteSkippedJobs(on: setup.invocation.console) }
        return cluster
    }

    /// Kills the nodes of all clusters that these lives do not use.
    func rest(besides lives: [Life]) {
        for cluster in clusters where !lives.contains(where: { $0.cluster === cluster }) { cluster.rest() }
    }

    /// Stops and deletes all clusters, even if one of them fails to.
    func end() throws(Failure) {
        for ending in clusters.map({ Result(catching: $0.end) }) { try ending.get() }
    }

    private func watch() {
        guard crowd.grows, let machine else { return }
        let (before, free) = (exchange(&ticks, with: machine.ticks()), freeBytes(on: machine))
        let first = firstFreeBytes ?? free
        firstFreeBytes = first
        let idleShare = Double(ticks.idle - before.idle) / Double(max(1, ticks.all - before.all))
        let freeShare = zip(free, first).map { $0 / max(1, $1) }.min() ?? 0
        crowd.saw(Crowd.Room(idleShare: idleShare, freeShare: freeShare))
        timer.set(after: Crowd.interval)
    }

    /// Returns the free bytes of memory and of disk space. If `statvfs` fails, the disk counts as full.
    private func freeBytes(on machine: Machine) -> [Double] {
        [Double(machine.availableBytes()), Double((try? FreeSpace(at: TemporaryRoot.parent))?.bytes ?? 0)]
    }
}
