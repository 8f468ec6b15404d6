import Basics
import ClusterConfig
import ControlAPI
import HuntModel

/// Sends all requests through the user's own program, which `client` in hunt.yaml names.
struct ProgramDialect: Dialect {
    private(set) var traits = DialectTraits()
    let valueTraits = ValueTraits(findsAnyValue: true)
    private let plan: RequestPlan
    private let needs: CheckerNeeds

    init(_ plan: RequestPlan, processes: Int, compares: Bool, _ needs: CheckerNeeds) {
        self.plan = plan
        self.needs = needs
        traits.canRead = needs.writes != .identify
        traits.canCompare = compares
        traits.writesKeys = traits.canRead
        traits.readsKeys = traits.canRead
        traits.hasExactReads = true
        traits.processesPerNode = processes
        traits.portOfReads = plan.port
        traits.rolesOfWrites = plan.roles
        traits.rolesOfReads = plan.roles
        traits.mayElect = true
    }

    func send(_ request: NodeRequest, from client: WorkloadClient, for exchange: Exchange) {
        let job = ClientPool.Job(
            message: ClientMessage(request.operation, key: request.key, needs),
            node: request.node.name,
            timeout: plan.timeout + client.extraTime + exchange.manner.extraTime,
            exchange: exchange
        ) { prepare, ended in
            var variables = try client.variables(of: request.node)
            // Python would keep its answers in a buffer.
            variables["PYTHONUNBUFFERED"] = "1"
            let command = try plan.command(with: values(at: request.node))
            return client.start(
                command,
                variables,
                on: request.node.name,
                timeout: nil,
                prepare: prepare,
                done: ended
            )
        }
        client.processes.submit(job)
    }

    func text(of call: Call, at node: NodeSettings) -> Sentence {
        let request = ClientMessage(call.operation, key: call.key, needs).request.text()
        let command = plan.texts.map { ReadableText.forShell($0.filled(with: values(at: node))) }.joined(separator: " ")
        return Sentence(ReadableText.onOneLine("echo \(ReadableText.forShell(request)) | \(command)"))
    }

    func advice(on call: Call, afterWaiting wait: Duration?) -> String {
        let hint = "The client has to answer each line at once, and flush its output; its input stays open"
        return adviceToTryByHand(hint: call.answer.isFromNode ? nil : hint, afterWaiting: wait)
    }

    private func values(at node: NodeSettings) -> [String: String] {
        RequestText.values(of: .read, key: "", node: node, port: node.port(named: plan.port))
    }
}
