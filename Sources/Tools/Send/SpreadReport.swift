import Basics
import CommandKit
import ControlAPI
import Inspect
import JSON

/// Shows how a transaction spread, as a tree next to a scale of time:
///
///     node-1           0 ms  ●
///     ├─ node-2     0.08 ms  ●
///     │  └─ node-4    50 ms  ━━━━━━━━━━━━━━━━━━━━━●  delayed 50 ms
///     └─ node-3     0.11 ms  ●
///
///     4 nodes have it after 50 ms
struct SpreadReport {
    /// The range of the scale's width: enough to tell the bars apart, and little enough to read across.
    private static let widths = 12...40
    private static let gap = "  "
    private static let none = "–"

    /// A node in the tree.
    private struct Row: Equatable {
        /// The lines that lead to the node.
        var branches = ""
        let node: String
        /// Nil if the node has no way that is known.
        var step: TransactionSpread.Step?
        var remark = ""
    }

    private let spread: TransactionSpread
    private let reach: Reach
    /// The ways to all nodes, ordered by arrival.
    private let steps: [TransactionSpread.Step]
    /// Whether the nodes had the transaction before. A lack of messages does not prove that: they may be unseen.
    private let isOld: Bool

    /// - Parameter isDuplicate: whether the first node has said that it had the transaction already.
    init(_ spread: TransactionSpread, _ reach: Reach, isDuplicate: Bool = false) {
        isOld = isDuplicate && spread.steps.isEmpty
        self.spread = spread
        self.reach = reach
        steps = spread.steps.values.sorted { left, right in
            left.arrived == right.arrived
                ? String.areInNumberOrder(left.node, right.node) : left.arrived < right.arrived
        }
    }

    /// Nodes that could have the transaction, but do not.
    private var lacking: [String] { reach.areAllEqual ? [] : reach.nodes.filter { !spread.has($0) } }
    /// Nodes that have the transaction though no message was seen that carried it.
    private var unseen: [String] { reach.areAllEqual ? reach.nodes.filter { !spread.has($0) } : [] }

    /// Returns the failure to report after the output; nil if every node that can be reached has the transaction.
    func failure(_ labels: @autoclosure () -> NodeLabels) -> Failure? {
        guard !lacking.isEmpty else { return nil }
        return Failure(
            .timedOut,
            "timed out: \(ReadableText.list(lacking.map { labels().label(ofPeer: $0) })) \(lacking.count == 1 ? "lacks" : "lack") the transaction",
            advice: "Look for faults and links with: supervisor status"
        )
    }

    // MARK: Text

    /// - Parameter width: the most characters in a line; nil for no limit.
    func lines(_ style: Style, width: Int?) -> [String] {
        let rows = rows
        let nameWidth = rows.map { $0.branches.count + $0.node.count }.max() ?? 0
        let times: [String] = rows.map { row in time(of: row).map(Self.text) ?? Self.none }
        let timeWidth = times.map(\.count).max() ?? 0
        let remarkWidth = rows.map(\.remark.count).max() ?? 0
        let room = width.map { $0 - nameWidth - timeWidth - remarkWidth - 3 * Self.gap.count } ?? .max
        let scale = room < Self.widths.lowerBound ? nil : min(room, Self.widths.upperBound)
        let lines = zip(rows, times).map { (row, time) -> String in
            let tone = Style.Tone.of(node: row.node)
            let padding = Self.spaces(nameWidth - row.branches.count - row.node.count + timeWidth - time.count)
            var columns = [style(.faint, row.branches) + style(tone, row.node) + Self.gap + padding + time]
            if let scale, let bar = bar(of: row, columns: scale) { columns.append(style(tone, bar)) }
            if !row.remark.isEmpty { columns.append(style(.caution, row.remark)) }
            return columns.joined(separator: Self.gap)
        }
        return lines + ["", summary]
    }

    private var rows: [Row] {
        var rows = [Row(node: spread.origin)]
        var children = Dictionary(grouping: steps, by: \.from)
        appendRows(below: spread.origin, indent: "", &children, to: &rows)
        // If messages are missing, some nodes got the transaction from a node that nobody saw getting it.
        while let first = steps.first(where: { children[$0.from] != nil }) {
            rows.append(Row(node: first.from, remark: "from an unknown node"))
            appendRows(below: first.from, indent: "", &children, to: &rows)
        }
        let shown = Set(rows.map(\.node))
        let remark = isOld ? "had it before" : "has it; no message was seen"
        var others = unseen.map { Row(node: $0, remark: remark) }
        others += lacking.map { Row(node: $0, remark: "lacks it") }
        others += reach.others.map { Row(node: $0.name, remark: $0.reason) }
        return rows + others.filter { !shown.contains($0.node) }
    }

    private func appendRows(
        below node: String,
        indent: String,
        _ children: inout [String: [TransactionSpread.Step]],
        to rows: inout [Row]
    ) {
        let steps = (children.removeValue(forKey: node) ?? []).filter { step in !rows.contains { $0.node == step.node }
        }
        for (index, step) in steps.enumerated() {
            let isLast = index == steps.count - 1
            let branches = indent + (isLast ? "└─ " : "├─ ")
            rows.append(Row(branches: branches, node: step.node, step: step, remark: remark(on: step)))
            appendRows(below: step.node, indent: indent + (isLast ? "   " : "│  "), &children, to: &rows)
        }
    }

    private func remark(on step: TransactionSpread.Step) -> String {
        let delay = step.arrived - step.sent
        return [
            delay > 0 ? "delayed \(ReadableText.span(.microseconds(delay)))" : nil,
            step.isCatchingUp ? "after comparing pools" : nil,
            spread.doubted.contains(step.node) ? "or earlier" : nil,
        ].compactMap(\.self).joined(separator: ", ")
    }

    /// Returns the time from the first message to the arrival at a node; nil if it is unknown.
    private func time(of row: Row) -> Duration? {
        if let step = row.step { return .microseconds(step.arrived - spread.start) }
        return row.node == spread.origin ? .zero : nil
    }

    /// Returns a line from the sending to the arrival on a scale of time.
    private func bar(of row: Row, columns: Int) -> String? {
        if row.node == spread.origin { return "●" }
        guard let step = row.step else { return nil }
        let length = Double(max(1, (steps.last?.arrived ?? 0) - spread.start))
        let place = { (time: Int64) in
            Int((Double(time - spread.start) / length * Double(columns - 1)).rounded())
        }
        let (start, end) = (place(step.sent), place(step.arrived))
        return Self.spaces(start) + String(repeating: "━", count: end - start) + "●"
    }

    private var summary: String {
        let count = reach.nodes.count - lacking.count
        let all = ReadableText.count(reach.nodes.count, "node")
        if !lacking.isEmpty { return "\(count) of \(all) have it" }
        let others = reach.others.isEmpty ? "" : ", \(reach.others.count) cannot get it now"
        if !unseen.isEmpty || !spread.doubted.isDisjoint(with: reach.nodes) {
            return "all \(all) \(isOld ? "had it before" : "have it, after an unknown time")" + others
        }
        guard let last = steps.last else { return "\(spread.origin) has it" + others }
        return "all \(all) have it after \(Self.text(.microseconds(last.arrived - spread.start)))" + others
    }

    private static func text(_ time: Duration) -> String { time == .zero ? "0 ms" : ReadableText.span(time) }

    private static func spaces(_ count: Int) -> String { String(repeating: " ", count: max(0, count)) }

    // MARK: JSON

    /// The same document as without `--trace`, and the way of the transaction.
    var json: JSONValue {
        let first: JSONValue = ["node": .string(spread.origin), "from": nil, "after_seconds": 0]
        let others = steps.map { step -> JSONValue in
            [
                "node": .string(step.node), "from": .string(step.from),
                "after_seconds": .seconds(.microseconds(step.arrived - spread.start)),
                "delay_seconds": .seconds(.microseconds(step.arrived - step.sent)),
                "after_comparing_pools": .bool(step.isCatchingUp),
            ]
        }
        return [
            "ids": [.string(spread.id)], "spread": .array([first] + others),
            "unseen": .array(unseen.map(JSONValue.string)), "lacking": .array(lacking.map(JSONValue.string)),
            "unreachable": .array(reach.others.map { ["node": .string($0.name), "reason": .string($0.reason)] }),
        ]
    }
}
