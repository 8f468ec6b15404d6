import Basics
import EventLoop
import Glibc
import JSON
import MaelstromModel
import Posix

/// A client of one node. It connects to the node's port, where the wire process passes its requests on.
package final class MaelstromClient {
    package enum Answer {
        /// The body of the reply, which may be an error.
        case reply(JSONValue)
        case mistaken(Mistake)
        /// The node cannot have received the request.
        case unreachable(String)
        case unanswered(String)
    }

    private struct Open {
        let type: String
        let timer: TimerID
        let done: (Answer) -> Void
        /// A reply of the right type that refers to an earlier request.
        var lookalike: JSONValue?
    }

    private let address: SocketAddress
    private let loop: EventLoop
    private var channel: LineChannel?
    private var open: [Int: Open] = [:]
    private var lastID = 0
    /// The highest `msg_id` that the node has answered. It stays at 1 if the node always says `in_reply_to: 1`.
    private var highestAnswered = 0

    package init(of address: SocketAddress, _ loop: EventLoop) {
        (self.address, self.loop) = (address, loop)
    }

    deinit {
        for request in open.values { loop.cancel(request.timer) }
    }

    /// Sends a request with the next `msg_id`. Calls `done` once, and never before returning.
    package func ask(_ body: JSONObject, within timeout: Duration, done: @escaping (Answer) -> Void) {
        lastID += 1
        var (id, body, failure): (Int, JSONObject, Answer?) = (lastID, body, nil)
        body["msg_id"] = .number(JSONNumber(id))
        do throws(SystemCallError) {
            let channel = if let channel { channel } else { try connect() }
            channel.append {
                JSONValue.object(body).write(into: &$0)
                $0.append(UInt8(ascii: "\n"))
            }
            channel.flush()
        } catch {
            failure = .unreachable(error.code == ECONNREFUSED ? "the node is not running" : "\(error)")
        }
        let timer = loop.schedule(timeout: failure == nil ? timeout : .zero) { [weak self, id, failure] in
            if let self { finish(id, failure ?? silence(after: id, for: timeout)) }
        }
        open[id] = Open(type: body["type"]?.string ?? "", timer: timer, done: done)
    }

    private func connect() throws(SystemCallError) -> LineChannel {
        let socket = try StreamSocket.make(for: address)
        _ = try socket.connect(to: address)
        // On the loopback the kernel refuses before `connect` returns.
        if let error = try socket.pendingError(about: "\(address)") { throw error }
        // A hunt makes a connection for each request, and must not leave thousands in TIME_WAIT.
        try socket.resetWhenClosed()
        let made = try LineChannel(socket: socket, loop)
        made.handler = { [weak self] in self?.handle($0) }
        channel = made
        return made
    }

    private func handle(_ event: LineChannel.Event) {
        switch event {
        case .line(let line):
            if let body = (try? JSONValue(parsing: line, limits: MaelstromLimits.json))?["body"] { received(body) }
        case .end:
            channel = nil
            for id in open.keys.sorted() { finish(id, .unanswered("the node has exited without a reply")) }
        // The wire process passes on only whole messages that are within the limit.
        case .tooLong, .unfinishedLine: break
        }
    }

    /// Skips what answers no open request, as Maelstrom does, unless it can only be meant as the reply.
    private func received(_ body: JSONValue) {
        let reference = body["in_reply_to"]?.integer
        if let reference, open[reference] != nil {
            highestAnswered = max(highestAnswered, reference)
            return finish(reference, .reply(body))
        }
        guard
            let (id, request) = open.filter({ body["type"]?.string == "\($0.value.type)_ok" }).min(by: {
                $0.key < $1.key
            })
        else { return }
        // A reply to an earlier request may be late, or sent twice.
        if let reference, (1..<id).contains(reference) {
            if reference == 1, highestAnswered == 1 { open[id]?.lookalike = body }
        } else {
            finish(id, .mistaken(.wrongReference(in: body, to: request.type, numbered: id)))
        }
    }

    private func silence(after id: Int, for timeout: Duration) -> Answer {
        guard let request = open[id], let lookalike = request.lookalike else {
            return .unanswered("no reply within \(ReadableText.span(timeout))")
        }
        return .mistaken(.wrongReference(in: lookalike, to: request.type, numbered: id))
    }

    private func finish(_ id: Int, _ answer: Answer) {
        guard let request = open.removeValue(forKey: id) else { return }
        loop.cancel(request.timer)
        request.done(answer)
    }
}
