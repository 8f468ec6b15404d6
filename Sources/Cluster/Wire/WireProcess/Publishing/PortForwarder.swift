import EventLoop
import Posix
import WireCalls

/// Listens on one port of `publish`, and leads each client to the node. Clients meet no faults, and are not recorded.
final class PortForwarder: EventSource {
    /// How long to wait if the port is taken, or the descriptors have run out.
    private static let pause: Duration = .milliseconds(100)
    /// After how many failures in a row the user is told. A node that moves to another port gives its old one up soon.
    private static let failuresBeforeRemark = 50
    private static let maxEnds = CurrentProcess.maxDescriptors / 2

    /// Whether to refuse other users. A built-in node cannot do that itself, because it sees only this process.
    var isPrivate = false

    private let address: SocketAddress
    private unowned let wire: WireProcess
    private var listener: FileDescriptor?
    private var canTellUsers = true
    private var failures = 0
    private lazy var retry = DeadlineTimer(wire.loop) { [unowned self] in listen() }

    init(at address: SocketAddress, _ wire: WireProcess) {
        self.address = address
        self.wire = wire
        super.init()
        listen()
    }

    /// Frees the port. Open connections go on.
    func close() {
        retry.cancel()
        wire.loop.deregister(self)
        listener = nil
    }

    private func listen() {
        do throws(SystemCallError) {
            if listener == nil {
                listener = try StreamSocket.listen(on: address)
                canTellUsers = listener?.revealsUser == true
            }
            if let number = listener?.rawValue { try wire.loop.register(number, source: self, interest: .readable) }
        } catch {
            pause(after: error)
        }
    }

    private func pause(after error: SystemCallError) {
        wire.loop.deregister(self)
        retry.set(after: Self.pause)
        failures += 1
        guard failures == Self.failuresBeforeRemark, let node = wire.book.aliases.published[address.port ?? 0]?.node
        else { return }
        let text = " could not be reached at \(address) for a while: \(error)"
        wire.book.remark([.node(node), .text(text)], on: [node], limitsFaults: false)
    }

    override func ready(_ readiness: Readiness) {
        // Further clients wait in the kernel's queue, so that the connections between nodes still get descriptors.
        guard wire.forwardedEndCount < Self.maxEnds else {
            wire.loop.deregister(self)
            return retry.set(after: Self.pause)
        }
        do throws(SystemCallError) {
            guard let client = try listener?.accept() else { return }
            if isPrivate, canTellUsers, !client.hasOwnClient { return }
            guard let target = wire.book.target(ofPublishedPort: address.port ?? 0) else { return }
            ForwardedEnd.join(client, try StreamSocket.make(for: target), dialling: target, wire)
            failures = 0
        } catch {
            pause(after: error)
        }
    }
}
