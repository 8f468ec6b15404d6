import Basics
import ClusterFiles
import EventLoop
import Glibc
import Gossip
import Posix
import Supervision

/// The pool of a program that does not report it: `transactions.json` in the node's folder, if that is a JSON array.
///
/// The file is read when it has changed, one piece in each turn of the loop, so that a large pool does not hold up the
/// daemon. While it is not a JSON array, its program may be in the middle of writing it, so it is read again a few
/// times before the pool counts as unknown.
///
/// The template may contain an empty file that the program never uses. So if the file is still empty a while after the
/// program has received a transaction, the pool is unknown, too.
final class ProgramPool {
    private static let fileName = "transactions.json"
    /// The time from a change to the next reading, in which further changes gather.
    private static let pause: Duration = .milliseconds(100)
    private static let maxFileBytes: Int64 = 1 << 30
    private static let maxAttempts = 3
    /// The same for a file that was a pool. A program that rewrites it for each transaction is often caught half-way.
    private static let maxAttemptsAfterPool = 20
    /// The coarsest resolution of file times, that of FAT. A second write within this time may leave them unchanged.
    private static let timeResolutionMilliseconds: Int64 = 2_000

    /// The node's folder.
    let folder: String
    var path: String { "\(folder)/\(Self.fileName)" }
    private unowned let pools: ProgramPools
    private let changed: (PoolReport?) -> Void
    /// The pool as last read; nil if it is unknown.
    private(set) var report: PoolReport?
    /// Whether the file holds `[]` although the program has received a transaction.
    private(set) var hasStoredNothing = false
    private(set) var history = PoolHistory()
    /// The latest sync request (see ``Syncs``) that was made before the last reading began; 0 while a
    /// received transaction may still appear in the file.
    var lastSynced: Int { unusedTimer.isSet ? 0 : syncOfReport }
    private var syncOfReport = 0
    /// The file's metadata when the last reading began; nil if that reading failed, or if they may hide a later write.
    private var infoOfReading: FileInfo?
    private var wantedSync: Int
    /// Fires when the file counts as unused, if it is still empty.
    private lazy var unusedTimer = DeadlineTimer(pools.loop) { [unowned self] in
        pools.unused.insert(folder)
        if file == nil { begin() }
    }
    /// Whether the file has ever contained a transaction.
    private var isUsed = false

    private lazy var timer = DeadlineTimer(pools.loop) { [unowned self] in file == nil ? begin() : continueReading() }
    /// The file while it is being read, and how far.
    private var file: FileDescriptor?
    private var offset: Int64 = 0
    private var text = PoolText()
    /// The bytes so far; nil if they are too many for ``history``.
    private var content: [UInt8]?
    private var syncOfReading = 0
    /// How long the last reading took, without the turns in between.
    private var cost: Duration = .zero
    /// Whether the file has changed since the reading began.
    private var hasChanged = false
    private var failedAttempts = 0

    /// - Parameter changed: called after each reading, even if the pool is the same.
    fileprivate init(_ folder: String, _ pools: ProgramPools, sync: Int, changed: @escaping (PoolReport?) -> Void) {
        self.folder = folder
        self.pools = pools
        self.changed = changed
        wantedSync = sync
    }

    /// Brings the report up to date for a sync request.
    func sync(request: Int) {
        wantedSync = request
        if file == nil { begin() }
    }

    /// Whether it is still unknown if the program stores transactions in the file, and no test of that is running.
    var isUnproven: Bool { !isUsed && !unusedTimer.isSet && !pools.unused.contains(folder) }

    /// The program has received a transaction, which should soon be in the file.
    ///
    /// - Parameter delay: how long the transaction is still under way.
    func transactionReceived(after delay: Duration = .zero) {
        if isUnproven { unusedTimer.set(after: delay + pools.timeout) }
    }

    /// Stops reading; the process has exited.
    func cancel() {
        timer.cancel()
        unusedTimer.cancel()
        file = nil
        pools.forget(self)
    }

    fileprivate func fileChanged() {
        hasChanged = true
        if file == nil { schedule(after: KernelLinks.throttled(pause: Self.pause, cost: cost)) }
    }

    // MARK: One reading

    fileprivate func begin() {
        timer.cancel()
        syncOfReading = wantedSync
        // Each `wait` and each change of faults asks for a sync, and reading a large pool again takes seconds.
        let info = settledFileInfo()
        if let report, !hasChanged, info != nil, info == infoOfReading { return finish(report) }
        infoOfReading = info
        hasChanged = false
        offset = 0
        cost = .zero
        text = PoolText()
        content = []
        // Before reading, so that no write is missed in between.
        pools.watch(self)
        do throws(SystemCallError) {
            file = try File.open(path, .reading)
        } catch {
            // Many programs keep no such file, so its absence is no error.
            return error.code == ENOENT ? finish(nil) : failed("\(error)")
        }
        continueReading()
    }

    /// Returns the file's metadata, if it is old enough for any further write to change them (Git's "racily clean" rule).
    private func settledFileInfo() -> FileInfo? {
        // The reading reports why a file is inaccessible.
        guard let info = try? FileInfo(at: path, followingLinks: true) else { return nil }
        return Timestamp.now().milliseconds - info.modifiedMilliseconds > Self.timeResolutionMilliseconds ? info : nil
    }

    private func continueReading() {
        let start = MonotonicClock.now()
        do throws(Unreadable) {
            let summary = try readPiece()
            cost += MonotonicClock.now() - start
            if let summary {
                if let content = content.take() {
                    history.read(content, now: pools.loop.now)
                } else {
                    history = PoolHistory()
                }
                finish(PoolReport(transactions: summary.count, fingerprint: summary.fingerprintText))
            } else {
                timer.set(after: .zero)
            }
        } catch {
            failed(error.reason)
        }
    }

    /// Why a file is no pool.
    private struct Unreadable: Error {
        let reason: String
    }

    /// Reads the next piece; returns the summary at the end of the file.
    private func readPiece() throws(Unreadable) -> PoolSummary? {
        let count: Int
        do throws(SystemCallError) {
            count = try file?.read(into: pools.buffer, at: offset) ?? 0
        } catch {
            throw Unreadable(reason: "\(error)")
        }
        offset += Int64(count)
        guard offset <= Self.maxFileBytes else { throw Unreadable(reason: "it is larger than 1 GiB") }
        if offset > PoolHistory.maxBytes { content = nil }
        content?.append(contentsOf: pools.buffer[..<count])
        let isLast = count < pools.buffer.count
        do {
            try text.read(Array(pools.buffer[..<count]), isLast: isLast)
            return isLast ? text.summary : nil
        } catch {
            throw Unreadable(reason: "\(error)")
        }
    }

    private func failed(_ reason: String) {
        infoOfReading = nil
        let limit = report == nil ? Self.maxAttempts : Self.maxAttemptsAfterPool
        failedAttempts = min(failedAttempts + 1, Self.maxAttemptsAfterPool + 1)
        if failedAttempts < limit {
            file = nil
            return schedule(after: Self.pause)
        }
        if failedAttempts == limit { DaemonLog.write("the pool in \(path) is unknown: \(reason)") }
        finish(nil)
    }

    private func finish(_ found: PoolReport?) {
        file = nil
        if let found {
            failedAttempts = 0
            if found.transactions > 0 { proveUse() }
        }
        report = pools.unused.contains(folder) ? nil : found
        hasStoredNothing = found != nil && report == nil
        syncOfReport = syncOfReading
        changed(report)
        if wantedSync > syncOfReport {
            begin()
        } else if hasChanged {
            fileChanged()
        }
    }

    private func proveUse() {
        isUsed = true
        pools.unused.remove(folder)
        unusedTimer.cancel()
    }

    /// Schedules a reading, unless there is one already.
    private func schedule(after delay: Duration) {
        if !timer.isSet { timer.set(after: delay) }
    }
}

/// The pools of all programs that do not report them; they share one inotify instance and one buffer.
final class ProgramPools: EventSource {
    /// The bytes that are read in one turn.
    private static let pieceBytes = 256 << 10

    fileprivate let loop: EventLoop
    /// How long a program may take to write its first transaction.
    fileprivate let timeout: Duration
    /// The folders of programs that have received transactions and left the file empty. Their next processes will do the
    /// same.
    fileprivate var unused: Set<String> = []
    fileprivate let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: pieceBytes, alignment: 64)
    private let watch: FileNotifications
    /// The pools by the paths that are watched: the file, and its folder for the case that the file is replaced.
    private var pools: [String: ProgramPool] = [:]

    init(loop: EventLoop, timeout: Duration = .seconds(2)) throws(SystemCallError) {
        self.loop = loop
        self.timeout = timeout
        watch = try FileNotifications()
        super.init()
        try loop.register(watch.rawValue, source: self, interest: .readable)
    }

    deinit {
        buffer.deallocate()
    }

    /// Begins to follow the pool of a program that was started or adopted.
    ///
    /// - Parameters:
    ///   - folder: the node's folder.
    ///   - sync: the number of the latest sync request.
    ///   - changed: called after each reading, even if the pool is the same.
    func follow(_ folder: String, sync: Int, changed: @escaping (PoolReport?) -> Void) -> ProgramPool {
        let pool = ProgramPool(folder, self, sync: sync, changed: changed)
        pools[folder] = pool
        pools[pool.path] = pool
        DaemonLog.noting { try watch.addFolder(folder) }
        pool.begin()
        return pool
    }

    override func ready(_ readiness: Readiness) {
        DaemonLog.noting {
            for path in try watch.changes() { pools[path]?.fileChanged() }
        }
    }

    /// Watches a pool's file for its next change.
    fileprivate func watch(_ pool: ProgramPool) {
        DaemonLog.noting { try watch.addFileOnce(pool.path) }
    }

    fileprivate func forget(_ pool: ProgramPool) {
        for path in [pool.path, pool.folder] { pools[path] = nil }
    }
}
