import Basics
import EventLoop
import HTTP1
import JSON
import Posix
import Transport
import WebSocket

/// Handles connections.
extension BroadcastBench: ConnectionDelegate {
    package func dial(_ purpose: Purpose) {
        let index: Int
        switch purpose {
        case .joining(let target), .client(let target): index = target
        case .watching: return
        }
        guard let address = targets[index].address else { return }
        let connection = transport.dial(address)
        connection.pausesWhenCongested = false
        purposes[connection.id] = purpose
        if case .client = purpose { clients[index] = connection }
    }

    package func received(_ request: IncomingRequest, on connection: Connection) {
        purposes[connection.id] = .watching(nil)
        connection.upgrade()
    }

    package func opened(_ connection: Connection) {
        if case .joining = purposes[connection.id] { connection.send(text: handshake) }
    }

    private var handshake: [UInt8] {
        (["type": "HANDSHAKE", "data": [.string(ownAddress)]] as JSONValue).bytes(.compact)
    }

    package func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {
        switch purposes[connection.id] {
        case .client(let index): answered(payload, by: index)
        case .watching(let index?): arrived(payload, from: index)
        case .watching(nil): introduced(payload, on: connection)
        case .joining, nil: break
        }
    }

    package func drained(_ connection: Connection) {}

    /// Redials a node, which may have been restarted.
    package func ended(_ connection: Connection, _ end: ConnectionEnd) {
        switch purposes.removeValue(forKey: connection.id) {
        case .joining(let index): redial(.joining(index))
        case .client(let index):
            ledger.sourceEnded(index)
            redial(.client(index))
        case .watching(let index?): if watched[index] === connection { watched[index] = nil }
        case .watching(nil), nil: break
        }
    }

    private func redial(_ purpose: Purpose) {
        loop.schedule(after: Self.redialPause) { [weak self] in
            guard let self, phase != .done else { return }
            dial(purpose)
        }
    }

    /// Identifies a node that has dialled the bench by its first message: a native node by name, another by the last
    /// address it lists.
    private func introduced(_ payload: UnsafeRawBufferPointer, on connection: Connection) {
        guard let message = try? JSONValue(parsing: Array(payload)), message["type"] == "HANDSHAKE" else { return }
        let name = message["node"]?["id"]?.string
        let address = message["data"]?.array?.last?.string.flatMap { try? WebSocketURL($0) }
        let index = targets.firstIndex { target in
            target.name == name || address != nil && target.address?.normalized == address?.normalized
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

    /// `{"type":"SUCCESS",…}` and `{"type":"ERROR",…}`, in the order of what was submitted.
    private func answered(_ payload: UnsafeRawBufferPointer, by index: Int) {
        let head = payload.prefix(24)
        let isSuccess = head.contains("SUCCESS")
        guard isSuccess || head.contains("ERROR") else { return }
        let now = MonotonicClock.now()
        lastProgress = now
        ledger.answered(by: index, isSuccess: isSuccess, at: now)
        if !isSuccess, firstError == nil { firstError = String(decoding: payload.prefix(500), as: UTF8.self) }
    }
}

extension Slice<UnsafeRawBufferPointer> {
    fileprivate func contains(_ word: StaticString) -> Bool {
        let wanted = UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        guard count >= wanted.count else { return false }
        return (startIndex...endIndex - wanted.count).contains { start in
            self[start..<start + wanted.count].elementsEqual(wanted)
        }
    }
}

/// Queries the nodes over HTTP before and after the run.
extension BroadcastBench {
    private static let answerTime: Duration = .seconds(2)
    private static let poolTime: Duration = .seconds(60)

    /// Returns how many TRANSACTION messages each target has sent since its start; nil if it does not say.
    package func copiesSent() -> [Int?] {
        targets.map { target in
            let deadline = MonotonicClock.now() + Self.answerTime
            guard let page = NodeHTTP.get("/metrics", port: target.port, until: deadline) else { return nil }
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
            let deadline = MonotonicClock.now() + Self.poolTime
            guard let pool = NodeHTTP.get("/transactions", port: targets[index].port, until: deadline) else { continue }
            for number in transactions.numbers(in: pool) { ledger.found(number, on: place) }
        }
    }
}

/// A minimal blocking HTTP client for a node's port.
enum NodeHTTP {
    private static let limits = HTTPLimits(bodyBytes: .max)

    /// Returns the body of the response to a GET request.
    ///
    /// - Returns: nil if there is no response with status 200 in time: not every program speaks HTTP.
    static func get(_ path: String, port: Int, until deadline: Instant) -> [UInt8]? {
        guard let port = UInt16(exactly: port) else { return nil }
        for address in SocketAddress.loopbacks(port: port) {
            guard let socket = try? StreamSocket.connectBlocking(to: address) else { continue }
            return answer(to: path, at: port, over: socket, until: deadline)
        }
        return nil
    }

    /// Returns nil if the response is invalid or incomplete.
    private static func answer(
        to path: String,
        at port: UInt16,
        over socket: borrowing FileDescriptor,
        until deadline: Instant
    ) -> [UInt8]? {
        let fields = HTTPFields([("Host", "localhost:\(port)"), ("Connection", "close")])
        var request: [UInt8] = []
        HTTPRequestHead(method: "GET", target: path, fields: fields).serialize(into: &request)
        guard (try? request.withUnsafeBytes { try socket.send($0) }) == .bytes(request.count) else { return nil }
        var parser = HTTPResponseParser(limits: limits)
        var body: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while (try? Readable.wait(for: [socket.rawValue], until: deadline)) == true {
            let transfer = try? chunk.withUnsafeMutableBytes { try socket.receive(into: $0) }
            guard case .bytes(let count) = transfer else {
                guard transfer == .endOfFile, let end = try? parser.inputEnded(), case .end = end else { return nil }
                return body
            }
            let isWhole = chunk.withUnsafeBytes { bytes in
                take(UnsafeRawBufferPointer(rebasing: bytes[..<count]), &parser, &body)
            }
            guard let isWhole else { return nil }
            if isWhole { return body }
        }
        return nil
    }

    /// Parses received bytes.
    ///
    /// - Returns: whether the response is complete; nil if it is an error.
    private static func take(
        _ bytes: UnsafeRawBufferPointer,
        _ parser: inout HTTPResponseParser,
        _ body: inout [UInt8]
    ) -> Bool? {
        var input = bytes
        while true {
            guard let event = try? parser.next(&input) else { return input.isEmpty ? false : nil }
            switch event {
            case .head(let head): if head.status != 200 { return nil }
            case .body(let bytes): body += bytes
            case .end: return true
            }
        }
    }
}
