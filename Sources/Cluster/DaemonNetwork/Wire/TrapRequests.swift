import Basics
import ControlAPI
import JSON
import Supervision
import WireModel

/// Keeps the clients' traps for messages and file calls. A client refers to each trap by a name of its choice.
package final class TrapRequests {
    package typealias Answer = (Result<JSONValue, APIError>) -> Void

    /// Each message is compared with every trap. Further ones are refused.
    private static let maxTraps = 256

    private struct Request {
        let id: Int
        /// The client that waits for the trap to spring; nil once it has its answer.
        var waiting: (client: UInt64, reply: Answer)?
    }

    package let files = FileTraps()
    private let process: WireHandle
    private var requests: [String: Request] = [:]
    private var lastID = 0

    init(_ process: WireHandle) {
        self.process = process
    }

    var isEmpty: Bool { requests.isEmpty }

    var all: [TrapStatus] { requests.sorted(on: \.key).map { TrapStatus(name: $0, isHolding: $1.waiting == nil) } }

    package func makeID() -> Int {
        lastID += 1
        return lastID
    }

    /// Arms a trap, and replies when it holds a message or is released.
    package func set(_ trap: Trap, named name: String, for client: UInt64, _ reply: @escaping Answer) throws(APIError) {
        try add(Request(id: trap.id, waiting: (client, reply)), named: name)
        process.send(.trap(trap))
    }

    /// Arms a trap, and replies when it holds a call or is released.
    package func set(_ trap: FileTrap, named name: String, for client: UInt64, _ reply: @escaping Answer)
        throws(APIError)
    {
        try add(Request(id: trap.id, waiting: (client, reply)), named: name)
        files.arm(trap)
    }

    private func add(_ request: Request, named name: String) throws(APIError) {
        guard requests[name] == nil else {
            throw APIError(.conflict, "the trap \(name) is already set; release it, or choose another name")
        }
        guard requests.count < Self.maxTraps else {
            throw APIError(.conflict, "\(Self.maxTraps) traps are already set; release some first")
        }
        requests[name] = request
    }

    func sprung(_ id: Int, from: NodeName, to: NodeName, type: String, summary: String, newFile: String? = nil) {
        guard let (name, request) = requests.first(where: { $0.value.id == id }) else { return }
        requests[name]?.waiting = nil
        let shown = Self.name(ofType: type, summary: summary)
        var held: JSONObject = [
            "from": .node(from), "to": .node(to), "type": .string(type), "name": .string(shown),
        ]
        held["new_file"] = newFile.map { .string(ReadableText.onOneLine($0)) }
        request.waiting?.reply(.success(.object(held)))
    }

    /// Returns what to call a message in a sentence.
    static func name(ofType type: String, summary: String) -> String {
        ReadableText.onOneLine([type, summary].first { !$0.allSatisfy(\.isWhitespace) } ?? "message")
    }

    /// Returns the file call that a trap delayed but never reported to its client. That happens if the calling process
    /// is killed during the delay.
    package func unreportedCall(in name: String) -> FileCallLog.Entry? {
        requests[name].flatMap { $0.waiting == nil ? nil : files.firstDelayedCall(in: $0.id) }
    }

    /// Lets the held message go on, or disarms the trap. Returns whether there was such a trap.
    @discardableResult
    package func release(_ name: String) -> Bool {
        guard let request = requests.removeValue(forKey: name) else { return false }
        if !files.release(request.id) { process.send(.release(trap: request.id)) }
        request.waiting?.reply(.failure(APIError(.conflict, "the trap \(name) was released before it held a message")))
        return true
    }

    package func releaseAll() {
        for name in requests.keys { release(name) }
    }

    /// Disarms the trap of a client that has gone. Otherwise it could hold a message that nobody releases.
    package func clientLeft(_ client: UInt64) {
        for (name, request) in requests where request.waiting?.client == client {
            requests[name]?.waiting = nil
            release(name)
        }
    }
}
