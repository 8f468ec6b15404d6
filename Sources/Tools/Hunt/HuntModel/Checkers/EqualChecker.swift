/// Checks convergence: that all nodes hold the same values. The order of the values does not count, but their number does.
struct EqualChecker: Checker {
    let name = "equal"
    let promise = "all nodes come to hold the same"

    func showsFirstWrite(_ value: String, _ answer: NodeAnswer, leader: NodeAnswer) -> Bool {
        answer.isAcknowledged && !answer.values.isEmpty && answer.values.sorted() == leader.values.sorted()
    }

    func breach(in observation: Observation) -> Breach? {
        if let silence = observation.finalReads.silence { return silence }
        let holdings = observation.finalReads.holdings.map { $0 ?? [] }
        let counts = holdings.map { Dictionary($0.map { ($0, 1) }, uniquingKeysWith: +) }
        for value in Set(holdings.joined()).sorted() {
            let copies = counts.map { $0[value] ?? 0 }
            guard let other = copies.firstIndex(where: { $0 != copies[0] }) else { continue }
            let (more, fewer) = copies[0] > copies[other] ? (0, other) : (other, 0)
            let lacking = nodeName(fewer + 1)
            let rest = copies[fewer] == 0 ? ", and \(lacking) has not" : " more often than \(lacking)"
            let witnesses = observation.history.calls.map(\.request).filter { $0.value == value }
            return Breach(of: name, .convergence, "\(nodeName(more + 1)) has \(value)\(rest)", witnesses: witnesses)
        }
        return nil
    }
}
