import Gossip
import Posix

enum LogLevel: String, Comparable {
    case debug, info, warn, error

    private var rank: Int {
        switch self {
        case .debug: 0
        case .info: 1
        case .warn: 2
        case .error: 3
        }
    }

    static func < (left: LogLevel, right: LogLevel) -> Bool {
        left.rank < right.rank
    }
}

/// Writes the node's log to standard output, one line per event: `2026-11-21T08:33:00.123Z info peer joined
/// peer=node-3`.
final class Log {
    /// Number of bytes that wait for the end of a turn.
    private static let maxUnwrittenBytes = 64 << 10

    private let level: LogLevel
    private var unwritten: [UInt8] = []

    init(level: LogLevel) {
        self.level = level
    }

    func write(_ level: LogLevel, _ message: String, _ fields: KeyValuePairs<String, String> = [:]) {
        append(level, message, fields)
        flush()
    }

    /// Adds a line, which the next ``flush()`` writes. Use this for frequent events, because each write is a system call.
    private func append(_ level: LogLevel, _ message: String, _ fields: KeyValuePairs<String, String>) {
        guard level >= self.level else { return }
        for text in [Timestamp.now().description, " ", level.rawValue, " ", Self.onOneLine(message)] {
            unwritten.append(contentsOf: text.utf8)
        }
        for (key, value) in fields {
            for text in [" ", key, "=", Self.quoted(value)] { unwritten.append(contentsOf: text.utf8) }
        }
        unwritten.append(UInt8(ascii: "\n"))
        if unwritten.count >= Self.maxUnwrittenBytes { flush() }
    }

    /// Writes the lines that were added since the last write.
    func flush() {
        guard !unwritten.isEmpty else { return }
        Self.put(unwritten, to: .standardOutput)
        unwritten.removeAll(keepingCapacity: true)
    }

    /// Writes a line to standard error.
    static func complain(_ message: String) {
        put(Array("node-worker: \(onOneLine(message))\n".utf8), to: .standardError)
    }

    private static func put(_ lines: [UInt8], to stream: StandardStream) {
        // A failing log must not stop the node, and there is nowhere left to report the failure.
        try? stream.write(lines)
    }

    private static func quoted(_ value: String) -> String {
        let isPlain = !value.isEmpty && value.utf8.allSatisfy { $0 > 0x20 && $0 != UInt8(ascii: "\"") && $0 != 0x7F }
        return isPlain ? value : "\"\(onOneLine(value).replacing("\"", with: "\\\""))\""
    }

    private static func onOneLine(_ text: String) -> String {
        text.utf8.contains { $0 < 0x20 }
            ? String(text.unicodeScalars.map { $0.value < 0x20 ? " " : Character($0) }) : text
    }
}

extension Log {
    /// Adds a line about the gossip, which the end of the turn writes.
    func note(_ notice: GossipNotice) {
        switch notice {
        case .peerJoined(let peer): append(.info, "peer joined", ["peer": peer])
        case .peerLeft(let peer): append(.info, "peer left", ["peer": peer])
        case .addressesIgnored(let count, let limit):
            append(.warn, "too many addresses in a HANDSHAKE", ["ignored": "\(count)", "kept": "\(limit)"])
        case .unusableAddress(let text): append(.warn, "unusable address in a HANDSHAKE", ["address": text])
        case .ignoredMessage(let problem): append(.warn, "message ignored", ["problem": problem])
        case .rejectedFromPeer(let id, let reason):
            append(.info, "the validator has rejected a peer's transaction", ["id": id.description, "reason": reason])
        }
    }
}
