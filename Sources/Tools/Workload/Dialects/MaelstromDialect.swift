import ClusterConfig
import ControlAPI
import HuntModel
import HuntStories
import MaelstromLines

/// Sends the requests of one of Maelstrom's workloads.
struct MaelstromDialect: Dialect {
    private(set) var traits = DialectTraits()
    private let workload: any MaelstromWorkload
    private let timeout: Duration

    init(_ workload: any MaelstromWorkload, latency: Duration) {
        self.workload = workload
        // A round trip between two nodes may take ten times the mean latency, as in Maelstrom.
        timeout = max(Profile.defaultRequestTimeout, latency * 10)
        let (needs, otherKey) = (workload.checker.needs, ClientRequest.key(2))
        let hasKeys = workload.request(for: .read, key: otherKey).key == otherKey
        traits.canRead = needs.finalReads
        traits.canCompare = needs.writes == .replace
        traits.writesKeys = hasKeys
        traits.readsKeys = hasKeys
        traits.hasExactReads = true
        traits.fixesPromise = true
        traits.legend = workload.legend
        traits.mayElect = true
    }

    func send(_ request: NodeRequest, from client: WorkloadClient, for exchange: Exchange) {
        let port = NodePort(request.node.port, of: request.node, client.loopback)
        let connection = MaelstromClient(of: port.addresses[0], exchange.loop)
        exchange.atEnd { withExtendedLifetime(connection) {} }
        let conversation = Conversation(workload.request(for: request.operation, key: request.key), workload)
        let timeout = timeout + exchange.manner.extraTime
        connection.hold(conversation, timeout: timeout) { [weak exchange] answer, _ in exchange?.finish(answer) }
    }

    func operation(sentFor operation: ClientOperation, key: String) -> ClientOperation {
        workload.request(for: operation, key: key).operation
    }

    func text(of call: Call, at node: NodeSettings) -> Sentence {
        call.answer.roundTrips.last.map { "\($0.request.text()) to \(node: node.name)" }
            ?? "a \(call.operation.name) at \(node: node.name)"
    }

    func advice(on call: Call, afterWaiting wait: Duration?) -> String { adviceToTryByHand(afterWaiting: wait) }

    func qualified(_ breach: Breach, in history: History) -> Breach {
        workload.comparedWithMaelstrom(breach, in: history)
    }
}
