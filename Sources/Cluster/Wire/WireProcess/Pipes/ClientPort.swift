import Basics
import EventLoop
import JSON
import MaelstromLines
import MaelstromModel
import Posix
import Supervision

/// The port of a node that has no sockets. Each connection is a client: it sends the bodies of requests, one a line, and
/// receives the messages that nodes address to it.
final class ClientPort: EventSource {
    /// How long to accept nobody after the descriptors have run out.
    private static let pause: Duration = .milliseconds(100)

    private let listener: FileDescriptor
    private let node: NodeName
    private unowned let carrier: PipeCarrier
    private var clients: [Int: Client] = [:]
    private lazy var retry = DeadlineTimer(loop) { [unowned self] in try? loop.modify(self, interest: .readable) }
    private var loop: EventLoop { carrier.wire.loop }

    init(at address: String, of node: NodeName, _ carrier: PipeCarrier) throws(SystemCallError) {
        guard let address = SocketAddress(literalWithPort: address) else {
            preconditionFailure("the daemon has written \(address)")
        }
        listener = try StreamSocket.listen(on: address)
        (self.node, self.carrier) = (node, carrier)
        super.init()
        try loop.register(listener.rawValue, source: self, interest: .readable)
    }

    func close() {
        retry.cancel()
        loop.deregister(self)
        for client in clients.values { client.close() }
    }

    override func ready(_ readiness: Readiness) {
        do throws(SystemCallError) {
            guard let socket = try listener.accept() else { return }
            let client = Client(try LineChannel(socket: socket, loop), self)
            clients[client.number] = client
        } catch {
            WireProcess.log("cannot accept a client of \(node): \(error)")
            // Changing the interest cannot fail for a registered descriptor.
            try? loop.modify(self, interest: [])
            retry.set(after: Self.pause)
        }
    }

    final class Client {
        private(set) var number = 0
        private let channel: LineChannel
        private unowned let port: ClientPort
        private var counts = (requests: 0, replies: 0)
        /// Set once the client has sent its last request, as `echo … | nc` does. It still gets the replies.
        private var lastCall: DeadlineTimer?

        fileprivate init(_ channel: LineChannel, _ port: ClientPort) {
            (self.channel, self.port) = (channel, port)
            number = port.carrier.join(self)
            channel.handler = { [weak self] in self?.handle($0) }
        }

        /// Passes on a node's message. A client that does not read its messages loses them.
        func send(_ line: UnsafeRawBufferPointer) {
            guard channel.waitingBytes < MaelstromLimits.lineBytes else { return }
            port.carrier.write(to: channel) {
                $0 += line
                $0.append(UInt8(ascii: "\n"))
            }
            counts.replies += 1
            if counts.replies >= counts.requests { lastCall?.set(after: .zero) }
        }

        fileprivate func close() {
            channel.flush()
            channel.close()
            lastCall?.cancel()
            port.carrier.left(number)
            port.clients[number] = nil
        }

        private func handle(_ event: LineChannel.Event) {
            switch event {
            case .line(let line): request(line)
            case .tooLong: refuse("the line is longer than \(ReadableText.byteCount(MaelstromLimits.lineBytes))")
            case .unfinishedLine: break
            case .end where counts.replies >= counts.requests: close()
            case .end:
                lastCall = DeadlineTimer(port.loop) { [unowned self] in close() }
                lastCall?.set(after: MaelstromLimits.replyTime)
            }
        }

        private func request(_ line: UnsafeRawBufferPointer) {
            guard var body = (try? JSONValue(parsing: line, limits: MaelstromLimits.json))?.object,
                body["type"]?.string != nil
            else {
                return refuse(#"expected the body of a request on one line, such as {"type": "read"}"#)
            }
            counts.requests += 1
            body["msg_id"] = body["msg_id"] ?? .number(JSONNumber(counts.requests))
            do {
                try port.carrier.reserve(line.count)
            } catch {
                return refuse("too many messages wait for the nodes")
            }
            JSONValue.object(body).bytes().withUnsafeBytes {
                port.carrier.deliver($0, from: .client(number), to: .node(port.node))
            }
        }

        /// Ends the connection. So a web page cannot send a request either, because its first line is HTTP.
        private func refuse(_ reason: String) {
            (["error": .string(reason)] as JSONValue).bytes().withUnsafeBytes(send)
            close()
        }
    }
}
