import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// The latest events of the cluster: in memory for clients that follow, and in `events.jsonl` for later.
package final class EventLog: FollowedLog {
    /// Each watched value keeps a process reading the nodes, and the page has colours for only so many.
    private static let maxWatchedWaves = 4

    private let path: () -> String
    private let labels: () -> NodeLabels
    private var kept: RecentEvents
    private(set) var unwritten: [ClusterEvent] = []
    /// The events that were last written to the file.
    private var newest: [ClusterEvent] = []
    /// The cursor of the last event in the file.
    package private(set) var lastCursor: Int
    private var fileBytes: Int
    /// Whether the file lacks events or ends with half a line, because the daemon was killed or the disk was full.
    private var isDamaged: Bool
    private var hasFailed = false
    private var isClosed = false
    private var readerCount = 0
    /// The latest values that `send` has written, without their sightings.
    private var waves: [Wave] = []

    /// Continues the file of an earlier daemon.
    ///
    /// - Parameters:
    ///   - path: evaluated at each write, since the cluster's directory may be moved.
    ///   - cursor: the event after which to continue if the file has none.
    ///   - labels: the names to show for the nodes. The log reads them only when it writes the events, at the end of
    ///     the event loop's turn, because they can change until then. For example, `web` becomes `web-1` when its role
    ///     gets a second node.
    init(
        _ path: @escaping @autoclosure () -> String,
        after cursor: Int = 0,
        labels: @escaping () -> NodeLabels = { NodeLabels() }
    ) {
        self.path = path
        self.labels = labels
        // An unreadable file is started over: nothing depends on old events.
        let bytes = (try? File.read(path(), limitInBytes: 2 * RecentEvents.maxFileBytes)) ?? []
        fileBytes = bytes.count
        isDamaged = bytes.last.map { $0 != UInt8(ascii: "\n") } ?? false
        kept = RecentEvents(of: bytes)
        let recorded = kept.lastCursor
        lastCursor = recorded > 0 ? recorded : cursor
    }

    /// The number of events so far.
    package var count: Int { lastCursor + unwritten.count }

    /// Adds an event, to be written and sent at the end of the turn.
    package func record(
        _ kind: ClusterEvent.Kind,
        code: ClusterEvent.Code? = nil,
        node: NodeName? = nil,
        message: Sentence,
        state: NodeState? = nil,
        isDone: Bool = false,
        mesh: MeshProgress? = nil,
        partition: [[NodeName]]? = nil,
        crash: Sentence? = nil,
        exit: ClusterEvent.Exit? = nil,
        mistake: ClusterEvent.Mistake? = nil,
        wave: Wave? = nil
    ) {
        unwritten.append(
            ClusterEvent(
                cursor: count + 1,
                time: "\(Timestamp.now())",
                kind: kind,
                code: code,
                node: node,
                message: message,
                state: state,
                isDone: isDone,
                mesh: mesh,
                partition: partition,
                crash: crash,
                exit: exit,
                mistake: mistake,
                wave: wave
            )
        )
    }

    /// Reports a problem of the whole cluster, as an event and in the daemon's log.
    package func warn(_ message: String) {
        DaemonLog.write(message)
        record(.warning, message: Sentence(message))
    }

    /// Adds an event if the report has news, and returns whether further reports on its value are of use.
    package func record(_ report: Wave) -> Bool {
        var wave = report
        wave.seen = []
        let isOutdated =
            waves.count == Self.maxWatchedWaves
            && waves.allSatisfy { $0.sentMilliseconds >= wave.sentMilliseconds }
        let isNew = !isOutdated && !waves.contains(wave)
        if isNew {
            waves = Array(
                (waves + [wave]).sorted { $0.sentMilliseconds < $1.sentMilliseconds }.suffix(Self.maxWatchedWaves)
            )
        }
        if isNew || !report.seen.isEmpty { record(.value, node: report.origin, message: report.sentence, wave: report) }
        return readerCount > 0 && waves.contains(wave)
    }

    /// Returns the events after a cursor that are still kept, except those of this turn.
    func events(after cursor: Int) -> [ClusterEvent] {
        cursor >= lastCursor ? [] : kept.events(after: cursor)
    }

    /// Returns all events after a cursor.
    package func portion(after cursor: Int) -> (text: [UInt8], last: Int) {
        // A reader that keeps up needs only the newest events, which need not be parsed again.
        let events = newest.first?.cursor == cursor + 1 ? newest : events(after: cursor)
        return (events.flatMap { Array($0.serverSentText.utf8) }, lastCursor)
    }

    package func readerJoined(rate: Int, _ start: @escaping () -> Void) {
        readerCount += 1
        start()
    }

    package func readerLeft(rate: Int) { readerCount -= 1 }

    /// Writes the events of this turn to the file. Only then may clients see them.
    package func flush() {
        guard !unwritten.isEmpty, !isClosed else { return }
        lastCursor = count
        let current = labels()
        newest = current.isEmpty ? unwritten : unwritten.map { $0.labelled(with: current) }
        unwritten = []
        write(kept.append(newest))
    }

    /// Flushes the last events. Later ones are ignored, because the file is about to be deleted or written by another
    /// daemon.
    package func close() {
        flush()
        isClosed = true
    }

    /// Writes the kept events again, because their file was deleted.
    package func restore() {
        isDamaged = true
        if !isClosed { write([]) }
    }

    private func write(_ lines: [UInt8]) {
        do throws(SystemCallError) {
            if isDamaged || fileBytes + lines.count > RecentEvents.maxFileBytes {
                let recent = Array(kept.newestLines)
                try File.replace(path(), with: recent, mode: 0o600)
                fileBytes = recent.count
            } else {
                try File.open(path(), .appending, mode: 0o600).writeAll(lines)
                fileBytes += lines.count
            }
            isDamaged = false
            hasFailed = false
        } catch {
            isDamaged = true
            if !hasFailed { DaemonLog.write("cannot write events: \(error)") }
            hasFailed = true
        }
    }
}
