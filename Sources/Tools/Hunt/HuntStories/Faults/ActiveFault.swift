import Basics
import ControlAPI
import Supervision

/// A fault that has begun, with nodes in place of titles.
package struct ActiveFault: Equatable, Sendable {
    /// Shows whether links can have faults, without doing harm.
    package static let slightDelay = ActiveFault(Fault(kind: .delay, at: 0, length: 1, amount: 1), leader: .first)

    package let fault: Fault
    package var nodes: [NodeName]
    package let message: HeldMessage?
    /// The call on a file at which the fault has begun.
    package let call: HeldMessage?
    package var traffic = Traffic.connections
    /// How much longer than planned the fault has lasted, because the story has waited or was late.
    package var overtime = Duration.zero
    /// The nodes that run the old version once this fault has happened; nil in a hunt with one version.
    var oldNodes: [NodeName]?
    private var isSubstitute = false

    package init(_ fault: Fault, leader: NodeName, in roster: Roster? = nil, message: HeldMessage? = nil) {
        self.fault = fault
        self.message = fault.fileCall == nil ? message : nil
        call = fault.fileCall == nil ? nil : message
        let titles = fault.kind.needsTrigger ? [.sender, .receiver] : fault.titles
        nodes = titles.flatMap { title -> [NodeName] in
            if fault.kind.targets == .nobody { return [] }
            let takesMany = fault.kind.targets == .group || fault.kind.targets == .nodesOrAll
            if takesMany, let all = title.role.flatMap({ roster?.members(of: $0) }), !all.isEmpty { return all }
            return [title.node(leader: leader, in: roster, message: message)]
        }
    }

    /// Moves the fault to a node that does not have the planned title.
    mutating func substitute(_ node: NodeName) {
        nodes = [node]
        isSubstitute = true
    }

    package var kind: Fault.Kind { fault.kind }
    var amount: Int { fault.amount }

    /// Returns whether this fault has done what the wire reports.
    package func explains(_ contact: FaultContact) -> Bool {
        kind.effect.contact == contact.effect && concerns(from: contact.from, to: contact.to)
    }

    func concerns(from: NodeName, to: NodeName) -> Bool {
        switch kind.effect {
        case .nodes, .hold, .race, .members, .command: false
        case .partition: nodes.contains(from) != nodes.contains(to)
        case .tear: nodes.contains(from) && nodes.contains(to)
        case .block, .impair: nodes.isEmpty || nodes == [from, to]
        }
    }

    /// Returns the state of all links under these faults together.
    package static func network(under active: [ActiveFault], nodes: some Collection<NodeName>) -> Faults {
        var network = Faults()
        network.revision = nil
        // The page draws partitions, so the first cut is set as one. `divide` fails if the cut names all nodes, and
        // such a cut separates nothing.
        for cut in active {
            guard case .partition(let silently) = cut.kind.effect else { continue }
            let sides = [true, false].map { side in nodes.filter { cut.nodes.contains($0) == side } }
            try? network.divide(into: sides, silently: silently)
            break
        }
        for from in nodes {
            for to in nodes where from != to && !network.isCut(from, to) {
                let faults = active.filter { $0.concerns(from: from, to: to) }.map(\.fault)
                // Only a link from a node to itself would be refused.
                if !faults.isEmpty { try? apply(faults, from: from, to: to, in: &network) }
            }
        }
        return network
    }

    private static func apply(_ faults: [Fault], from: NodeName, to: NodeName, in network: inout Faults)
        throws(FaultError)
    {
        var link = LinkImpairment.none
        for fault in faults {
            switch fault.kind.effect {
            case .partition(let silently): return try network.takeDown(from, to, silently: silently)
            case .tear: return try network.takeDown(from, to, silently: false)
            case .impair(_, let add): add(&link, fault)
            case .block, .nodes, .hold, .race, .members, .command: break
            }
        }
        if faults.contains(where: \.kind.blocksDirection) {
            link.loss = 1
            link.retransmits = true
        }
        try network.impair(from: from, to: to, link)
    }
}

/// The sentences about a fault, and the phrases from which its kind builds them.
extension ActiveFault {
    package var beginning: Sentence { occasion + kind.beginning(self) }

    /// The clause about the message at which the fault has begun; empty if there is none, or if the kind names it.
    var occasion: Sentence { message == nil || kind.needsTrigger ? "" : "while \(subject) is on its way, " }

    var ending: Sentence? { kind.ending?(self) }

    /// The name of the first node, for requests to the daemon.
    package var node: NodeName { nodes[0] }
    var firstNode: Sentence { Sentence.node(nodes[0]) }
    var names: Sentence { .list(nodes.map(Sentence.node)) }

    /// The nodes with their titles, as in "the leader node-1 and node-3".
    var who: Sentence {
        if fault.titles.isEmpty || isSubstitute { return nodes.count == 1 ? firstNode : "all nodes" }
        if fault.titles.count != nodes.count { return names }
        return .list(zip(nodes, fault.titles).map { $1 == .leader ? "the leader \(node: $0)" : Sentence.node($0) })
    }

    /// The call at which the fault has begun, as in " just before it renames snapshot.new"; empty without one.
    var moment: Sentence {
        guard let call, let trigger = fault.trigger, let operation = trigger.fileCall?.operation else { return "" }
        let subject = nodes == [call.from] ? "it" : Sentence.node(call.from)
        let verb = operation == .unlink ? "deletes" : "\(operation.rawValue)s"
        let details = [
            trigger.isAcrossSectors ? "an append has crossed a sector boundary" : nil,
            trigger.nth == 1 ? nil : "call \(trigger.nth) of its kind",
            trigger.delay.map { "the disk has held such calls for \(ReadableText.span(.milliseconds($0)))" },
        ].compactMap(\.self)
        let place = details.isEmpty ? "" : " (\(details.joined(separator: "; ")))"
        let file = call.name == "." ? "its folder" : call.name
        let target = trigger.fileCall?.newFile.map { " to \(call.newFile ?? $0)" } ?? ""
        let timing = trigger.isAfterCall ? "just after" : "just before"
        let action: Sentence = "\(subject) \(verb) \(file)\(target)"
        return " \(timing) \(action)\(place)"
    }

    var way: Sentence { nodes.isEmpty ? "between all nodes" : "from \(firstNode) to \(node: nodes[1])" }
    var linksRecover: Sentence { "messages \(way) pass as usual again" }
    var subject: Sentence {
        message.map { "\(Sentence.possessive(of: $0.from)) \($0.name) to \(node: $0.to)" } ?? "a message"
    }
    var datagrams: String { traffic == .messages ? "messages" : "datagrams" }

    var version: ProgramVersion? { oldNodes.map { $0.contains(nodes[0]) ? .old : .new } }

    var versions: Sentence {
        guard let oldNodes, !oldNodes.isEmpty else { return "now all nodes have the new version" }
        return
            "now \(Sentence.few(oldNodes.map(Sentence.node))) \(oldNodes.count == 1 ? "has" : "have") the old version"
    }

    var length: String {
        let time = .milliseconds(fault.length) + overtime
        return time <= .milliseconds(Fault.moment) ? "a moment" : ReadableText.span(time)
    }
}
