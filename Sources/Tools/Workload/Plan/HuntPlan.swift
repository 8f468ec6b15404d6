import ClusterConfig
import ControlAPI
import HuntModel
import HuntStories
import Supervision

/// The contents of hunt.yaml: how clients use a node, and what the nodes promise them.
package struct HuntPlan {
    /// The plan for nodes that take TRANSACTION messages and keep transactions.json.
    package static var gossip: HuntPlan { HuntPlan() }
    static let defaultKeys = 3

    /// Returns the plan for a cluster whose requests hunt.yaml does not describe.
    package static func usual(for cluster: ClusterPlan) -> HuntPlan {
        var plan = HuntPlan(dialect: GossipDialect(at: cluster.rolesOfBuiltInMesh), cluster: cluster)
        guard let maelstrom = cluster.maelstrom else { return plan }
        let workload = maelstrom.makeWorkload(.story)
        plan.dialect = MaelstromDialect(workload, latency: maelstrom.latency)
        (plan.keep, plan.faults, plan.nameInMessages) = (
            workload.checker, workload.usualFaults, maelstrom.id(of: .first)
        )
        // Maelstrom's nodes keep no files, so they take no snapshots and survive no reboot.
        plan.volume = 0
        plan.maxDown = 1
        plan.fairFaults = (workload.usualFaults, "kills, duplicates and other faults that Maelstrom never makes")
        if plan.traits.writesKeys { plan.keys = defaultKeys }
        return plan
    }

    /// The checker of the promise that `keep` names.
    package var keep = Checkers.named[0]
    /// The number of keys; 1 unless the requests contain `{key}`.
    package var keys = 1
    /// How long the nodes may take to agree after healing.
    package var settle: Duration = .seconds(10)
    /// Whether the user has chosen ``settle``.
    package var isSettleFixed = false
    /// How long faults go on; nil if that is to be measured.
    package var life: Duration?
    /// The kinds of fault to use; nil for the default ones.
    package var faults: [Fault.Kind]?
    /// The most writes in a burst; nil for the usual sizes.
    package var volume: Int?
    /// How many nodes one kill may take; nil for all.
    package var maxDown: Int?
    /// The operator's commands, by their names.
    var commands: [String: RequestPlan] = [:]
    /// The stories of the findings that are set aside, as `hunt again` takes their names.
    package var known: [String] = []
    /// The roles to which `faults` limits joins and leaves.
    package var rolesOfFaults: [Fault.Kind: [String]] = [:]
    /// The old program, from which the nodes are upgraded. Its variables are replaced, but not its placeholders.
    package var oldCommand: [String]?
    /// The role whose command it replaces; nil for `worker.command`.
    package var oldRole: String?
    /// What is valid in the file, but may be a mistake; each with line and column.
    package var warnings: [String] = []
    /// The lines that break a promise.
    var never = NeverRules()
    package var passRule = PassRule()
    /// The checkers of further promises, such as those of `one_sender`.
    var furtherCheckers: [any Checker] = []
    /// The place of each key in the file, such as `hunt.yaml:3`.
    package var places: [String: String] = [:]

    package internal(set) var dialect: any Dialect = GossipDialect()
    /// The faults that a right program has to survive, and the others in words; nil for the usual ones.
    package private(set) var fairFaults: (kinds: [Fault.Kind], others: String)?
    /// What the nodes call node-1; nil if they use that name.
    private(set) var nameInMessages: String?
    /// Has the lists to which the variables of a command may refer.
    package var cluster = ClusterPlan()

    /// The checker of `never` comes last, so that its breach wins. It ends a life before the nodes have settled.
    package var checkers: [any Checker] {
        let last = Checkers.never(logging: never.expressions.map(\.text), crashes: passRule.crashes)
        return [keep] + furtherCheckers + (forbidsAnything ? [last] : [])
    }
    package var forbidsAnything: Bool { passRule.crashes != .allowed || !never.expressions.isEmpty }
    /// Whether hunt.yaml forbids more than the crashes that no program may have.
    package var hasOwnProhibitions: Bool { passRule.crashes == .forbidden || !never.expressions.isEmpty }
    package var needsMessages: Bool { checkers.contains(where: \.needs.messages) }
    /// The roles that take each command; nil for all.
    package var rolesOfCommands: [String: Set<String>?] { commands.mapValues(\.roles) }
    package var traits: DialectTraits { dialect.traits }

    /// Returns the place of a request in the file as the beginning of a message, such as `hunt.yaml:3: `.
    package func prefix(forRequest key: String) -> String { (places[key] ?? places["client"]).map { "\($0): " } ?? "" }

    /// Tells how the names and values of a story appear in messages; nil if they are the same there.
    package func legend(_ labels: NodeLabels) -> String? {
        let firstNode = labels.label(of: NodeName.first)
        let alias = nameInMessages.map { "\(firstNode) is called \($0) in the messages that the nodes exchange" }
        let parts = [alias, traits.legend].compactMap(\.self)
        guard !parts.isEmpty else { return nil }
        return parts.joined(separator: "\n")
    }

    /// Returns a note on the usual faults that this plan skips, and on how to add them.
    ///
    /// - Returns: nil if the hunt leaves out no usual fault, or if the user has chosen the faults in `kinds`.
    package func omission(from kinds: [Fault.Kind]) -> String? {
        guard let fairFaults, kinds == fairFaults.kinds else { return nil }
        return "\(fairFaults.others); add them with --faults usual,message-loss"
    }
}
