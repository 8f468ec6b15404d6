import ClusterConfig
import ControlAPI
import HTTP1
import JSON
import Supervision

/// Requests about the faults of a node's machine: its clock and its disk.
extension ControlServer {
    func setClock(of node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (text, limit) = (request.head.query("seconds") ?? "0", Route.maxClockOffsetSeconds)
        guard let seconds = Int(text), (-limit...limit).contains(seconds) else {
            throw APIError(.badRequest, "seconds is \"\(text)\"; expected a whole number from \(-limit) to \(limit)")
        }
        let answer = { reply(.success(node.status(now: node.loop.now).json)) }
        // The next process begins with the right time.
        if seconds == 0, node.lifecycle.process == nil { return answer() }
        let change = try ClockChange(of: node, to: Int32(seconds)) { error in
            if let error { reply(.failure(error)) } else { answer() }
        }
        change.proceed()
    }

    func setDisk(of node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let delay = try request.seconds("delay") ?? .zero
        if delay > .zero {
            guard cluster.setup.plan.wire == .all else {
                throw APIError(.conflict, "a slow disk needs `wire: all` in cluster.yaml")
            }
            try cluster.wire.require(for: "slow disks")
            guard cluster.interception.nodes.interceptsSyncs else {
                throw APIError(
                    .conflict,
                    "the syncs of the nodes are not intercepted; a slow disk needs a reset with disks=true"
                )
            }
        }
        let delayed = node.disk.setDelay(delay)
        reply(.success(node.status(now: node.loop.now).json.adding("delayed", .integer(delayed))))
    }
}
