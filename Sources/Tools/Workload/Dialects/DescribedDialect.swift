import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel

/// Sends the requests that hunt.yaml describes: as HTTP, as a line, over WebSocket, or through a command.
struct DescribedDialect: Dialect {
    let write: RequestPlan?
    let read: RequestPlan?
    let cas: RequestPlan?

    var traits: DialectTraits {
        var traits = DialectTraits()
        traits.canRead = read != nil
        traits.canCompare = cas != nil
        traits.writesKeys = write?.uses("key") == true
        traits.readsKeys = read?.uses("key") == true
        traits.isAdjustable = true
        if case .command = write?.form { traits.writesByCommand = true }
        traits.portOfReads = read?.port
        traits.rolesOfWrites = write?.roles
        traits.rolesOfReads = read?.roles
        traits.mayElect = true
        return traits
    }

    var valueTraits: ValueTraits {
        let isCommand = if case .command = read?.form { true } else { false }
        return ValueTraits(readsByCommand: isCommand, findsAnyValue: read?.rules.each != nil)
    }

    func send(_ asked: NodeRequest, from client: WorkloadClient, for exchange: Exchange) {
        let (operation, key, node) = (asked.operation, asked.key, asked.node)
        guard var request = request(for: operation) else { return exchange.fail("hunt.yaml has no \(operation.name)") }
        var port = NodePort(node.port(named: request.port), of: node, client.loopback)
        if node.isBuiltIn {
            do { port.token = try client.token(of: node) } catch { return exchange.fail(error.message) }
        }
        let values = RequestText.values(of: operation, key: key, node: node, port: port.number)
        // Repeated values count only in a set. A register holds one value, even if an answer repeats it.
        if client.countsRepeats, client.plan.keep.needs.writes == .add, operation == .read {
            request.rules.content = .values
        }
        let rules = request.rules
        request.timeout += client.extraTime + exchange.manner.extraTime
        exchange.limit(to: request.timeout)
        switch request.form {
        case .command:
            do {
                client.run(try request.command(with: values), as: request, at: node, exchange)
            } catch {
                exchange.fail(error.message)
            }
        case _ where !node.listeningPorts.contains(port.number):
            exchange.fail("\(node: node.name) is private and takes no connections")
        case .http(let method, let target, let body):
            let call = HTTPCall(
                method: method,
                target: target.filled(with: values),
                body: body.filled(with: values),
                port: port,
                headers: request.headers.map { ($0.name, $0.value.filled(with: values)) }
            )
            if let header = call.headers.first(where: { !HTTPCall.fitsInHeader($0.value) }) {
                return exchange.fail("the header \(header.name) cannot hold a value with a control character")
            }
            exchange.send(call, rules: rules, among: RedirectionTargets(nodes: client.nodes, loopback: client.loopback))
        case .line(let text):
            exchange.send(line: text.filled(with: values), port: port, rules: rules)
        case .webSocket(let text, let path):
            let (message, path) = (text.filled(with: values), path.filled(with: values))
            WebSocketCall(message, port: port, path: path, over: client.transport, for: exchange) { payload in
                let reply = AnswerText(payload)
                if let answer = rules.answer(toMessage: reply) { return answer }
                exchange.remark = "the answer matches neither `yes` nor `no`: \(reply.plain)"
                exchange.unmatchedKey = "yes"
                exchange.unmatchedText = reply.plain
                return nil
            }
        }
    }

    func text(of call: Call, at node: NodeSettings) -> Sentence {
        guard let request = request(for: call.operation) else {
            return "a \(call.operation.name) at \(node: node.name)"
        }
        let port = node.port(named: request.port)
        let values = RequestText.values(of: call.operation, key: call.key, node: node, port: port)
        let words =
            switch request.form {
            case .http(let method, let target, let body):
                [method, "http://\(node.host):\(port)\(target.filled(with: values))", body.filled(with: values)]
            case .line(let text), .webSocket(let text, _): [text.filled(with: values), "to \(node.host):\(port)"]
            case .command(let words): words.map { ReadableText.forShell($0.filled(with: values)) }
            }
        // The values of headers may be secret.
        let headers = request.headers.isEmpty ? [] : ["(with \(ReadableText.list(request.headers.map(\.name))))"]
        return Sentence((words + headers).filter { !$0.isEmpty }.joined(separator: " ")).onOneLine
    }

    func advice(on call: Call, afterWaiting wait: Duration?) -> String {
        if let key = call.answer.unmatchedKey {
            let hint =
                "`\(key)` of `\(call.operation.name)` in hunt.yaml matches nothing in this answer. "
                + "If the answer is right, correct that expression"
            return call.answer.blamesRequest ? hint : adviceToTryByHand(hint: hint, afterWaiting: wait)
        }
        if !call.isRead, let status = call.answer.raw?.status, AnswerRules.redirectsAfterWrite.contains(status) {
            return
                "If this redirect means that the write is stored, add "
                + "`yes: [\(status)]` to `\(call.operation.name)` in hunt.yaml"
        }
        let line = call.isRead && call.answer.raw?.status == 404 ? call.answer.matchingLine("no") : nil
        let hint = line.map {
            "The hunt takes a 404 to mean that there is no value. "
                + "If this 404 means that the node refused the read, add `\($0)` to `read` in hunt.yaml"
        }
        return adviceToTryByHand(hint: hint, afterWaiting: wait)
    }

    func request(for operation: ClientOperation) -> RequestPlan? {
        switch operation {
        case .read: read
        case .write: write
        case .cas: cas
        case .transaction: nil
        }
    }
}
