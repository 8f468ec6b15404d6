import Basics

/// Checks durability: that every node holds every acknowledged write. Other writes may be there or not.
struct AcknowledgedChecker: Checker {
    let name = "acknowledged"
    let promise = "every acknowledged write reaches every node"

    func showsFirstWrite(_ value: String, _ answer: NodeAnswer, leader: NodeAnswer) -> Bool {
        answer.isAcknowledged && answer.values.contains(value)
    }

    func breach(in observation: Observation) -> Breach? {
        if let silence = observation.finalReads.silence { return silence }
        let holdings = observation.finalReads.holdings.map { Set($0 ?? []) }
        var breach = lostWrite(observation.history, holdings) ?? lostFirstWrite(observation.history, holdings)
        breach?.advice = "If a write is meant to replace the one before, say `keep: register` in hunt.yaml"
        return breach
    }

    private func lostWrite(_ history: History, _ holdings: [Set<String>]) -> Breach? {
        for call in history.calls where call.outcome == .acknowledged {
            guard let value = call.request.value else { continue }
            let lacking = holdings.indices.filter { !holdings[$0].contains(value) }.map { nodeName($0 + 1) }
            if lacking.isEmpty { continue }
            let verb = lacking.count == 1 ? "lacks" : "lack"
            let subject = lacking.count == holdings.count ? "no node has" : "\(ReadableText.few(lacking)) \(verb)"
            let text = "\(subject) \(value), which \(nodeName(call.node)) had acknowledged"
            return Breach(of: name, .convergence, text, witnesses: [call.request])
        }
        return nil
    }

    private func lostFirstWrite(_ history: History, _ holdings: [Set<String>]) -> Breach? {
        guard let value = history.initial, let node = holdings.firstIndex(where: { !$0.contains(value) }) else {
            return nil
        }
        return Breach(of: name, .convergence, "\(nodeName(node + 1)) has lost \(value), which it had at the beginning")
    }
}
