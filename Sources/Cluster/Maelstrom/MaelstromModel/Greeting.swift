import ClusterConfig
import JSON
import Supervision

/// The requests, `init` and `topology`, that a node must answer after each start before it serves clients.
package struct Greeting {
    private var requests: ArraySlice<JSONObject>
    private var id = 1
    /// A mistake in the shape of `topology_ok`. It fails a test, but the node can serve clients all the same.
    package private(set) var flaw: Mistake?

    /// - Parameter members: the numbers of all nodes, in ascending order.
    package init(of node: NodeName, among members: [NodeName], _ plan: MaelstromPlan) {
        let ids = members.map(plan.id)
        requests = [["type": "init", "node_id": .string(plan.id(of: node)), "node_ids": .strings(ids)]]
        guard plan.workload == .broadcast else { return }
        let neighbours = ids.indices.map { place in
            JSONObject.Member(
                key: ids[place],
                value: .strings(plan.topology.neighbours(of: place, among: ids.count).map { ids[$0] })
            )
        }
        requests.append(["type": "topology", "topology": .object(JSONObject(uniqueMembers: neighbours))])
    }

    /// The type of the request that is to be answered; nil once all are.
    package var awaited: String? { requests.first?["type"]?.string }

    /// The body of that request.
    package var request: JSONValue? {
        guard var body = requests.first else { return nil }
        body["msg_id"] = .number(JSONNumber(id))
        return .object(body)
    }

    /// Takes a message for the greeting client, and returns whether it has answered the awaited request.
    package mutating func received(_ reply: JSONValue) throws(Mistake) -> Bool {
        guard let awaited else { return false }
        let isOK = reply["type"]?.string == "\(awaited)_ok"
        guard reply["in_reply_to"]?.integer == id else {
            if isOK { throw .wrongReference(in: reply, to: awaited, numbered: id) }
            return false
        }
        guard isOK else { throw .wrongType(of: reply, to: awaited) }
        // Maelstrom checks only the type of `init_ok`, but all members of `topology_ok`.
        if awaited == "topology" {
            do { try ReplyShape.check(reply, to: awaited, has: [:]) } catch { flaw = error }
        }
        requests.removeFirst()
        id += 1
        return true
    }
}

extension MaelstromPlan.Topology {
    /// Returns the places of a node's neighbours, counted from 0.
    func neighbours(of place: Int, among count: Int) -> [Int] {
        func tree(branching: Int) -> [Int] {
            (place > 0 ? [(place - 1) / branching] : []) + (1...branching).map { place * branching + $0 }
        }
        let side = (1...).first { $0 * $0 >= count } ?? 1
        let candidates =
            switch self {
            case .grid:
                [place + side, place - side] + [place + 1, place - 1].filter { $0 >= 0 && $0 / side == place / side }
            case .line: [place - 1, place + 1]
            case .tree, .tree2: tree(branching: 2)
            case .tree3: tree(branching: 3)
            case .tree4: tree(branching: 4)
            case .total: (0..<count).filter { $0 != place }
            }
        return candidates.filter((0..<count).contains)
    }
}

extension MaelstromPlan.Workload {
    /// Returns a request that a person can send to try a node.
    ///
    /// - Parameter number: makes the request differ from earlier ones.
    package func sample(_ number: Int) -> JSONValue {
        let value = JSONValue.number(JSONNumber(number))
        return switch self {
        case .echo: ["type": "echo", "echo": "hello \(number)"]
        case .uniqueIDs: ["type": "generate"]
        case .broadcast: ["type": "broadcast", "message": value]
        case .gSet: ["type": "add", "element": value]
        case .gCounter, .pnCounter: ["type": "add", "delta": 1]
        case .linKV: ["type": "write", "key": 1, "value": value]
        case .kafka: ["type": "send", "key": "1", "msg": value]
        case .transactions: ["type": "txn", "txn": [["r", 1, nil], ["w", 1, value]]]
        case .listAppend: ["type": "txn", "txn": [["r", 1, nil], ["append", 1, value]]]
        }
    }
}
