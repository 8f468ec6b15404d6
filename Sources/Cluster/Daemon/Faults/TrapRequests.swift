import Basics
import ControlAPI
import JSON
import WireModel

/// The traps that clients have set in the wire process, by the names that they have chosen.
final class TrapRequests {
    /// Each message is compared with every trap. Further ones are refused.
    private static let maxTraps = 256

    private struct Request {
        let id: Int
        /// The client that waits for the trap to spring; nil once it has its answer.
        var waiting: (connection: UInt64, reply: Reply)?
    }

    private let process: WireHandle
    private var requests: [String: Request] = [:]
    private var lastID = 0

    init(_ process: WireHandle) {
        self.process = process
    }

    var isEmpty: Bool { requests.isEmpty }

    func makeID() -> Int {
        lastID += 1
        return lastID
    }

    /// Arms a trap, and replies when it holds a message or is released.
    func set(_ trap: Trap, named name: String, for connection: UInt64, _ reply: Reply) throws(APIError) {
        guard requests[name] == nil else {
            throw APIError(.conflict, "the trap \(name) is already set; release it, or choose another name")
        }
        guard requests.count < Self.maxTraps else {
            throw APIError(.conflict, "\(Self.maxTraps) traps are already set; release some first")
        }
        requests[name] = Request(id: trap.id, waiting: (connection, reply))
        process.send(.trap(trap))
    }

    func sprung(_ id: Int, from: String, to: String, type: String, summary: String) {
        guard let (name, request) = requests.first(where: { $0.value.id == id }) else { return }
        requests[name]?.waiting = nil
        let shown = Self.name(ofType: type, summary: summary)
        request.waiting?.reply(
            .success(["from": .string(from), "to": .string(to), "type": .string(type), "name": .string(shown)])
        )
    }

    /// Returns what to call a message in a sentence. An older wire process sends no summary.
    static func name(ofType type: String, summary: String) -> String {
        ReadableText.onOneLine([type, summary].first { !$0.allSatisfy(\.isWhitespace) } ?? "message")
    }

    /// Lets the held message go on, or disarms the trap. Returns whether there was such a trap.
    @discardableResult
    func release(_ name: String) -> Bool {
        guard let request = requests.removeValue(forKey: name) else { return false }
        process.send(.release(trap: request.id))
        request.waiting?.reply.fail(APIError(.conflict, "the trap \(name) was released before it held a message"))
        return true
    }

    func releaseAll() {
        for name in requests.keys { release(name) }
    }

    /// Disarms the trap that a client was waiting for: nobody would learn that it holds a message.
    func clientLeft(_ connection: UInt64) {
        for (name, request) in requests where request.waiting?.connection == connection {
            requests[name]?.waiting = nil
            release(name)
        }
    }
}
