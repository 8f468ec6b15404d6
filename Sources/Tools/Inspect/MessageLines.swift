import Basics
import CommandKit
import ControlAPI
import JSON
import Supervision

/// Formats messages as lines with aligned columns:
///
///     10:34:01.123456  node-1 → node-2  TRANSACTION    46 B  {"hello":"world"}
///
/// The columns grow with their contents and never shrink, so that a stream of messages stays aligned.
struct MessageLines {
    /// The least room for the text of a message. A narrow terminal shows no times or sizes, to have it.
    private static let minTextWidth = 24
    /// Longer types are cut.
    private static let maxTypeLength = 24
    private static let markWords: [(MessageBatch.Marks, String)] = [
        (.duplicated, "duplicated"), (.reordered, "reordered"),
    ]
    private static let gap = "  "
    private static let timeWidth = "10:34:01.123456".count
    private static let sizeWidth = "999 kB".count
    /// The terminal's width divided by this number is the maximum length of a label. Longer labels are truncated.
    private static let columnsPerLabelCharacter = 4

    var labels = NodeLabels()
    private let style: Style
    private var maxLabelLength = Int.max
    private var nodeWidth = 0
    private var typeWidth = "TRANSACTION".count

    init(_ style: Style) {
        self.style = style
    }

    /// - Parameter width: the most characters in a line; nil for no limit.
    mutating func text(of messages: [NodeMessage], width: Int?) -> [String] {
        maxLabelLength = width.map { $0 / Self.columnsPerLabelCharacter } ?? .max
        for message in messages {
            nodeWidth = max(nodeWidth, label(message.from, in: message).count, label(message.to, in: message).count)
            typeWidth = max(typeWidth, min((message.type ?? message.kind).count, Self.maxTypeLength))
        }
        var room = width.map { $0 - 2 * nodeWidth - " → ".count - typeWidth - 2 * Self.gap.count } ?? .max
        let (time, size) = (Self.timeWidth + Self.gap.count, Self.sizeWidth + Self.gap.count)
        let showsTime = room >= time + Self.minTextWidth
        if showsTime, width != nil { room -= time }
        let showsSize = room >= size + Self.minTextWidth
        if showsSize, width != nil { room -= size }
        return messages.map { line($0, showsTime: showsTime, showsSize: showsSize, room: max(room, 0)) }
    }

    private func line(_ message: NodeMessage, showsTime: Bool, showsSize: Bool, room: Int) -> String {
        let type = ReadableText.onOneLine(message.type ?? message.kind).truncated(to: Self.maxTypeLength)
        let size = ReadableText.byteCount(message.bytes)
        let columns = [
            showsTime ? style(.faint, String(message.time.dropFirst("2026-11-21T".count).dropLast())) : nil,
            node(message.from, in: message) + " → " + node(message.to, in: message),
            style(.strong, type) + type.padding(to: typeWidth),
            showsSize ? style(.faint, size.rightAligned(in: Self.sizeWidth)) : nil,
            text(message, room: room),
        ]
        return columns.compactMap(\.self).filter { !$0.isEmpty }.joined(separator: Self.gap)
    }

    private func label(_ name: String, in message: NodeMessage) -> String {
        let label = labels.label(ofPeer: name, at: message.time)
        return label == name ? name : label.truncated(to: maxLabelLength)
    }

    private func node(_ name: String, in message: NodeMessage) -> String {
        let text = label(name, in: message)
        return style(.of(node: name), text) + text.padding(to: nodeWidth)
    }

    /// Returns why the network has dropped a message, with the label that the node had then.
    private func reason(forLossOf message: NodeMessage) -> String? {
        message.reason?.replacingNodes { Sentence(labels.label(of: $0, at: message.time)) }.text(with: labels)
    }

    /// Returns what a fault did to the message, then its data.
    private func text(_ message: NodeMessage, room: Int) -> String {
        var remark = ""
        if message.count > 1 { remark = "\(message.count) messages, too many to show each" }
        if message.delaySeconds > 0 { remark = "delayed \(ReadableText.span(.seconds(message.delaySeconds)))" }
        for (mark, word) in Self.markWords where message.marks.contains(mark) {
            remark += remark.isEmpty ? word : ", \(word)"
        }
        if let reason = reason(forLossOf: message) { remark = remark.isEmpty ? reason : "\(reason); \(remark)" }
        if message.isLost { remark = remark.isEmpty ? "lost" : "lost: " + remark }
        remark = remark.truncated(to: room)
        // Only what is shown is worth escaping; one character more shows that the text is cut.
        let limit = min(room, MessageBatch.maxTextBytes) + 1
        let data = ReadableText.onOneLine(Self.data(of: message, limit: limit))
        let isCut = message.coveredBytes < message.bytes
        let left = remark.isEmpty ? room : room - remark.count - Self.gap.count
        let shown = (isCut ? data + "…" : data).truncated(to: left)
        return [style(message.isLost ? .bad : .caution, remark), shown].filter { !$0.isEmpty }.joined(
            separator: Self.gap
        )
    }

    /// Returns the beginning of the message's data, or of its whole text without the type, which has a column of its
    /// own.
    private static func data(of message: NodeMessage, limit: Int) -> String {
        guard let text = message.text, message.hex == nil else { return message.readable ?? message.firstBytes }
        let start = "{\"type\":\"\(message.type ?? "")\","
        guard text.hasPrefix(start) else { return String(text.prefix(limit)) }
        let rest = text.dropFirst(start.count)
        guard rest.hasPrefix("\"data\":") else { return "{" + rest.prefix(limit) }
        let data = Array(text.utf8).withUnsafeBytes { bytes in
            JSONPeek.value("data", in: bytes).map { String(decoding: $0, as: UTF8.self) }
        }
        // The text may be cut off within the data.
        return String((data ?? String(rest.dropFirst("\"data\":".count))).prefix(limit))
    }
}

extension NodeMessage {
    /// What stands in place of a type: `text`, `bytes` or `datagram`.
    var kind: String { marks.contains(.datagram) ? "datagram" : text != nil ? "text" : hex != nil ? "bytes" : "–" }

    /// How many of the first bytes the shown data stands for.
    fileprivate var coveredBytes: Int {
        if readable != nil { return MessageBatch.maxBinaryBytes }
        return hex.map { $0.utf8.count / 2 } ?? text?.utf8.count ?? .max
    }

    /// `0c 8a 01`; empty for text.
    fileprivate var firstBytes: String {
        let digits = Array(hex ?? "")
        return stride(from: 0, to: digits.count - 1, by: 2).map { String(digits[$0...$0 + 1]) }.joined(separator: " ")
    }
}

extension Style.Tone {
    private static let ofNodes: [Style.Tone] = [.cyan, .good, .caution, .magenta, .blue]

    /// Returns the colour of a node, the same in all output.
    package static func of(node name: String) -> Style.Tone {
        ofNodes[(NodeName(typed: name)?.number ?? 0) % ofNodes.count]
    }
}
