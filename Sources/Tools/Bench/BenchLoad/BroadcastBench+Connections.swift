import EventLoop
import HTTP1
import JSON
import Posix
import Submitting
import Transport
import WebSocket

/// Handles connections.
extension BroadcastBench: ConnectionDelegate {
    /// Connects to a node as a peer, to announce the bench's address.
    func join(_ index: Int) {
        guard let address = targets[index].address else { return }
        let connection = transport.dial(address)
        connection.pausesWhenCongested = false
        purposes[connection.id] = .joining(index)
    }

    /// Connects to a node as a client.
    func connect(_ index: Int) {
        guard let address = targets[index].address else { return }
        clients[index] = TransactionClient(address, over: transport) { [unowned self] event, _ in
            if case .answered(let answer, let payload) = event { answered(answer, payload, by: index) }
            guard case .ended = event else { return }
            ledger.sourceEnded(index)
            redial { $0.connect(index) }
        }
        clients[index]?.connection?.pausesWhenCongested = false
    }

    package func received(_ request: IncomingRequest, on connection: Connection) {
        guard case .admitted(let member) = guest.admit(request.head, on: connection, at: ownAddress, now: loop.now)
        else { return }
        purposes[connection.id] = .watching(nil)
        connection.upgrade(to: member)
    }

    package func opened(_ connection: Connection) {
        if case .joining = purposes[connection.id] { connection.send(text: handshake) }
    }

    private var handshake: [UInt8] {
        (["type": "HANDSHAKE", "data": [.string(ownAddress)]] as JSONValue).bytes(.compact)
    }

    package func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {
        switch purposes[connection.id] {
        case .watching(let index?): arrived(payload, from: index)
        case .watching(nil): introduced(payload, on: connection)
        case .joining, nil: break
        }
    }

    /// Redials a node, which may have been restarted.
    package func ended(_ connection: Connection, _ end: ConnectionEnd) {
        switch purposes.removeValue(forKey: connection.id) {
        case .joining(let index): redial { $0.join(index) }
        case .watching(let index?) where watched[index] === connection:
            watched[index] = nil
            if phase == .sending || phase == .draining { disconnected.insert(index) }
        case .watching, nil: break
        }
    }

    private func redial(_ dial: @escaping (BroadcastBench) -> Void) {
        loop.schedule(after: Self.redialPause) { [weak self] in
            guard let self, phase != .done else { return }
            dial(self)
        }
    }

    /// Identifies a node that has dialled the bench by its first message: a native node by name, another by the last
    /// address it lists.
    private func introduced(_ payload: UnsafeRawBufferPointer, on connection: Connection) {
        guard let message = try? JSONValue(parsing: Array(payload)), message["type"] == "HANDSHAKE" else { return }
        let name = message["node"]?["id"]?.string
        let address = message["data"]?.array?.last?.string.flatMap { try? WebSocketURL($0) }
        let index = targets.firstIndex { target in
            target.name.text == name || address != nil && target.announced?.place == address?.place
        }
        guard let index else { return }
        purposes[connection.id] = .watching(index)
        watched[index] = connection
        // A private native node forwards transactions to us only after this handshake.
        if name != nil { connection.send(text: handshake) }
    }

    private func arrived(_ payload: UnsafeRawBufferPointer, from index: Int) {
        guard let place = places[index], let number = transactions.number(in: payload) else { return }
        let now = MonotonicClock.now()
        lastProgress = now
        ledger.seen(number, by: place, at: now)
    }

    private func answered(_ answer: TransactionClient.Answer, _ payload: UnsafeRawBufferPointer, by index: Int) {
        let isSuccess = answer == .success
        let now = MonotonicClock.now()
        lastProgress = now
        ledger.answered(by: index, isSuccess: isSuccess, at: now)
        if !isSuccess, firstError == nil { firstError = String(decoding: payload.prefix(500), as: UTF8.self) }
    }
}

/// Queries the nodes over HTTP before and after the run.
extension BroadcastBench {
    private static let metricsTimeout: Duration = .seconds(2)
    private static let poolTimeout: Duration = .seconds(60)

    /// Returns how many TRANSACTION messages each target has sent since its start; nil if it does not say.
    package func copiesSent() -> [Int?] {
        targets.map { target in
            guard let page = Self.get("/metrics", from: target, timeout: Self.metricsTimeout) else { return nil }
            let lines = String(decoding: page, as: UTF8.self).split(separator: "\n")
            let line = lines.first { $0.hasPrefix("node_copies_sent_total ") }
            return line.flatMap { Int($0.dropFirst("node_copies_sent_total ".count)) }
        }
    }

    /// Checks the pools of nodes from which transactions are missing: a connection may have broken, or the node may
    /// have fetched them from others before it was linked to the bench again.
    package func findUnseen() {
        let missing = ledger.missing
        for (index, place) in places where missing[place] > 0 {
            guard let pool = Self.get("/transactions", from: targets[index], timeout: Self.poolTimeout) else {
                if disconnected.contains(index) { unchecked.insert(index) }
                continue
            }
            for number in transactions.numbers(in: pool) { ledger.found(number, on: place) }
        }
    }

    /// Sends a GET request and waits for its body. The request has its own event loop, so that the bench counts no
    /// further messages meanwhile.
    ///
    /// - Returns: nil if there is no response with status 200 in time: not every program speaks HTTP.
    private static func get(_ path: String, from target: Target, timeout: Duration) -> [UInt8]? {
        let host = "\(target.host):\(target.port)"
        guard let url = try? WebSocketURL("http://\(host)"), let loop = try? EventLoop() else { return nil }
        var limits = TransportLimits()
        (limits.dialTimeout, limits.responseTimeout) = (timeout, timeout)
        limits.http = HTTPLimits(bodyBytes: .max)
        let connection = Transport(loop: loop, limits: limits).dial(requestsTo: url)
        defer { connection.drop() }
        let receiver = ResponseReceiver()
        connection.owner = receiver
        let fields = [("Host", host), ("Connection", "close")] + TransactionClient.fields(presenting: target.token)
        connection.request("GET", path, fields: HTTPFields(fields), body: [])
        while !receiver.hasEnded, (try? loop.turn()) != nil {}
        return receiver.response?.head.status == 200 ? receiver.response?.body : nil
    }
}

/// Keeps the response to the only request of a connection.
private final class ResponseReceiver: ConnectionOwner {
    private(set) var response: IncomingResponse?
    private(set) var hasEnded = false

    func received(_ response: IncomingResponse, on connection: Connection) {
        self.response = response
        connection.drop()
    }

    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {}

    func ended(_ connection: Connection, _ end: ConnectionEnd) { hasEnded = true }
}
