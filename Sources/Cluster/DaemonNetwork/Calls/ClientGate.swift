import ClusterFiles
import EventLoop
import Posix
import WireCalls
import WireModel

/// Passes the dials and datagrams of `run --client-faults` to the wire. ClientLink.swift describes the parts.
final class ClientGate: EventSource {
    /// A connection, which brings one request.
    private final class Caller: EventSource {
        let service: LocalService
        private unowned let gate: ClientGate

        init(_ service: consuming LocalService, _ gate: ClientGate) {
            self.service = service
            self.gate = gate
        }

        override func ready(_ readiness: Readiness) {
            DaemonLog.noting {
                guard case (let packet, let descriptor?)? = try service.receive() else { return }
                let socket = FileDescriptor(owning: descriptor)
                let answer = try gate.carry(try ClientLinkRequest(parsing: packet), on: socket)
                try service.send(answer.encoded.bytes())
            }
            gate.connector.loop.deregister(self)
        }
    }

    private let listener: LocalService
    private let connector: Connector
    private let wire: WireHandle

    init(_ layout: Layout, _ connector: Connector, _ wire: WireHandle) throws(SystemCallError) {
        listener = try LocalService(listeningAt: ClientLinkRequest.service(ofCopyIn: layout.directory))
        self.connector = connector
        self.wire = wire
        super.init()
        try connector.loop.register(listener.socket.rawValue, source: self, interest: .readable)
    }

    override func ready(_ readiness: Readiness) {
        DaemonLog.noting {
            guard let service = try listener.accept() else { return }
            let caller = Caller(service, self)
            try connector.loop.register(caller.service.socket.rawValue, source: caller, interest: .readable)
        }
    }

    /// Returns nil if the target belongs to no node.
    private func carry(_ request: ClientLinkRequest, on socket: consuming FileDescriptor) throws(SystemCallError)
        -> ClientLinkRequest.Answer?
    {
        var answer = ClientLinkRequest.Answer()
        if let payload = request.payload {
            guard let route = try request.enterRoute(from: socket, connector.book) else { return nil }
            wire.send(.datagram(route: route.encoded, payload))
            return answer
        }
        guard let dial = try request.dial(from: socket, connector.book) else { return nil }
        // A later fault cannot reach into the client's process.
        socket.limitUnsentBytes()
        do {
            try connector.connect(socket, dial) { answer.result = $0 }
        } catch {
            answer.result = .failure(code: error.code)
        }
        answer.peer = try connector.book.detour(of: socket)
        return answer
    }
}
