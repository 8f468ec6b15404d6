import ControlAPI
import HTTP1
import JSON
import Transport
import WireModel

/// Requests that hold messages in the wire.
extension ControlServer {
    func setTrap(_ name: String, _ request: ControlRequest, on connection: Connection, _ reply: Reply) throws(APIError)
    {
        if cluster.shutdown != nil { throw .goingDown }
        let trap = Trap(
            id: cluster.interception.traps.makeID(),
            type: request.head.query("type"),
            from: try request.head.query("from").map(findNode)?.name,
            to: try request.head.query("to").map(findNode)?.name,
            nth: try ordinal(request.head.query("nth") ?? "1"),
            deliversHalf: try request.flag("half"),
            holdsAll: try request.flag("all")
        )
        if let from = trap.from, from == trap.to { throw APIError(.badRequest, "\(FaultError.linkToItself(from))") }
        try cluster.wire.requireProcess(since: 1, for: "traps")
        if trap.holdsAll { try cluster.wire.requireProcess(since: 4, for: "traps for all messages") }
        try cluster.interception.traps.set(trap, named: name, for: connection.id, reply)
    }

    func releaseTrap(_ name: String, _ reply: Reply) {
        reply(.success(["released": .bool(cluster.interception.traps.release(name))]))
    }

    private func ordinal(_ text: String) throws(APIError) -> Int {
        guard let nth = Int(text), MessageDrop.counts.contains(nth) else {
            throw APIError(.badRequest, "nth is \"\(text)\"; expected 1 to \(MessageDrop.counts.upperBound)")
        }
        return nth
    }
}
