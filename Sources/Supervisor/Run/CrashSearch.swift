import Basics
import ClusterFiles
import ControlAPI
import HuntModel
import Posix
import Supervision

/// Finds the crashes of a cluster's nodes: exits that nobody has asked for, and reports of bugs in the logs, which may
/// not end the program.
///
/// It reads the daemon's files, because a test may have killed the daemon or taken the cluster down.
final class CrashSearch {
    struct Crash: Hashable {
        /// How many different crashes of a node are quoted.
        private static let maxQuoted = 3

        let node: NodeName
        let reason: String
        let isReport: Bool
        var blame = ExitBlame.bug

        /// Returns a sentence for each kind of crash, in the order of their first appearance.
        static func sentences(_ crashes: [Crash], _ labels: NodeLabels) -> [String] {
            var counts: [Crash: Int] = [:]
            var kinds: [Crash] = []
            for crash in crashes {
                counts[crash, default: 0] += 1
                if counts[crash] == 1, kinds.count(where: { $0.node == crash.node }) < maxQuoted { kinds.append(crash) }
            }
            let unquoted = crashes.count - kinds.reduce(0) { $0 + counts[$1, default: 0] }
            return kinds.map { crash in
                let times = counts[crash].flatMap { $0 > 1 ? " \($0) times" : nil } ?? ""
                let node = labels.label(of: crash.node)
                let deed = crash.isReport ? "\(node) has reported a bug" : "\(node) has crashed"
                return "\(deed)\(times): \(crash.reason)"
            } + (unquoted > 0 ? ["the logs have \(unquoted) more"] : [])
        }
    }

    private static let maxQuoteLength = 300

    private let layout: Layout
    private let readsLogs: Bool
    /// The daemon's file of events, which stays readable if it is deleted or replaced.
    private var events: FileDescriptor?
    private var position: Int64 = 0
    private var lastCursor = 0
    /// The lines of the crashes so far. A shortened file of events repeats the newest ones.
    private var known: Set<[UInt8]> = []
    private var logs: [NodeName: LogFile] = [:]
    private var doubts: [Doubt] = []

    /// - Parameter readsLogs: false if no node can have a sanitizer.
    init(_ layout: Layout, readsLogs: Bool) {
        self.layout = layout
        self.readsLogs = readsLogs
    }

    func holdEvents() {
        // There is no file while the cluster is down.
        events = try? File.open(layout.eventsPath, .reading)
        position = 0
    }

    /// Returns the crashes since the last call.
    func news() -> [Crash] {
        var crashes = readEvents()
        if let current = try? FileInfo(at: layout.eventsPath), current.identity != heldEvents?.identity {
            holdEvents()
            crashes += readEvents()
        }
        guard readsLogs else { return crashes }
        let excused = Set(crashes.filter { $0.blame == .nothing }.map(\.node))
        // ``FailedRun`` reports a folder that cannot be listed.
        for node in (try? layout.nodesWithFolders()) ?? [] {
            for report in reports(of: node) where !report.isDeath || !excused.contains(node) {
                crashes.append(Crash(node: node, reason: quote(report.summary), isReport: true))
            }
        }
        return crashes
    }

    /// Returns why crashes may have been missed since the last call.
    func takeDoubts() -> [Doubt] { exchange(&doubts, with: []) }

    private func doubt(because reason: String, remedy: String? = nil) {
        let advice = [remedy, "To let the test pass in spite of any crash, add --allow-crashes"].compactMap(\.self)
        let doubt = Doubt(
            "\(reason), so a crash may have gone unnoticed",
            advice: Sentence(advice.joined(separator: ". "))
        )
        if !doubts.contains(doubt) { doubts.append(doubt) }
    }

    private var heldEvents: FileInfo? {
        switch events {
        case .some(let file): try? FileInfo(of: file, path: layout.eventsPath)
        case nil: nil
        }
    }

    private func readEvents() -> [Crash] {
        guard let size = heldEvents?.sizeInBytes, size > position else { return [] }
        guard let bytes = try? events?.read(position..<size) else {
            doubt(because: "cannot read \(layout.eventsPath)")
            return []
        }
        // The last piece is empty, or a line that is still being written.
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast()
        position += Int64(lines.reduce(0) { $0 + $1.count + 1 })
        if let first = lines.first.flatMap({ try? ClusterEvent(parsing: $0) }), first.cursor > lastCursor + 1 {
            doubt(because: "the cluster had more events than it keeps")
        }
        lastCursor = lines.last.flatMap { try? ClusterEvent(parsing: $0) }?.cursor ?? lastCursor
        return lines.compactMap { line in
            guard String(decoding: line, as: UTF8.self)[...].has("\"crash\":"), !known.contains(Array(line)),
                let event = try? ClusterEvent(parsing: line), let node = event.node, let reason = event.crash
            else { return nil }
            known.insert(Array(line))
            return Crash(node: node, reason: quote(reason.plain), isReport: false, blame: event.blame)
        }
    }

    private func reports(of node: NodeName) -> [BugReport] {
        let log = logs[node] ?? LogFile(of: node, at: layout.logPath(of: node))
        if logs.updateValue(log, forKey: node) == nil {
            log.beginSearch { [unowned self] in
                doubt(
                    because: "the log of \(node) was longer than is kept",
                    remedy: "To keep more of it, raise `logs.max_size` in cluster.yaml"
                )
            }
        }
        var reports: [BugReport] = []
        repeat {
            reports += log.readNew().compactMap { BugReport(line: $0.text) }
        } while log.hasMore
        return reports
    }

    private func quote(_ text: String) -> String {
        ReadableText.onOneLine(String(text.replacing(layout.directory, with: ".").prefix(Self.maxQuoteLength)))
    }
}
