import Supervision

/// A rule that a node of the plain protocol keeps, and how to find out whether it does.
package struct Rule: Sendable {
    package enum Topic: String, CaseIterable, Sendable {
        /// What the tests of freeCodeCamp's "Build a Peer-to-Peer Network" are about.
        case course
        case links
        case messages
    }

    /// How a rule exceeds what the course asks for.
    package enum Extra: String, Sendable {
        case bonus
        case beyond
    }

    /// What has to run for the rule to be checked.
    package enum Setup: Sendable {
        /// A single node, also one that somebody else has started.
        case node
        /// A single node that the supervisor has started, since the rule is about its folder or its start.
        case ownNode
        /// The same; the node may not run afterwards.
        case restart
        /// The three nodes of the course.
        case mesh
    }

    package let number: Int
    package let topic: Topic
    /// What a right node does, as a predicate: `passes a new TRANSACTION to every peer, once`.
    package let title: String
    /// The usual cause if a node breaks the rule, and what to do about it.
    package let hint: String
    package let setup: Setup
    /// The numbers of the rules without which this one cannot be judged.
    package let needs: Set<Int>

    /// Nil for the rules about the network itself.
    package var extra: Extra? { topic != .messages ? nil : Self.bonus.contains(number) ? .bonus : .beyond }

    /// The course's bonus is to store transactions and pass them on, without an endless loop.
    private static let bonus = 17...20
    /// The rule about the first HANDSHAKE, which is the best place to show whatever is wrong with that message.
    package static let greeting = 5
    /// The rules that decide about most others: the node has to run, also without its peers.
    package static let running: Set = [2, 16]
    let check: @Sendable (NodeCheck) -> () throws(CheckError) -> Void

    init(
        _ number: Int,
        _ topic: Topic,
        _ title: String,
        _ setup: Setup = .node,
        needs: Set<Int> = [],
        hint: String,
        _ check: @escaping @Sendable (NodeCheck) -> () throws(CheckError) -> Void
    ) {
        self.number = number
        self.topic = topic
        self.title = title
        self.hint = hint
        self.setup = setup
        // All later rules need rule 2, that the program runs. Rule 1 checks only a file.
        self.needs = number <= 2 ? [] : needs.union([2])
        self.check = check
    }
}

/// What was sent to a node that breaks a rule, what a right node does, and what this one did.
package struct Finding: Equatable, Sendable {
    /// The messages, in order.
    package var sent: [String] = []
    package var expected: String
    /// Connections and messages from the node, in order.
    package var received: [String] = []
    /// What the node has logged meanwhile.
    package var log: [String] = []
    /// What is wrong in this case; nil for the rule's hint at the usual cause.
    package var hint: String?
    /// The mistake, if it was recognised.
    package var mistake: GossipMistake?
    /// The error that has ended the program.
    package var crash: CrashReason?
    /// The lines of the program that are at fault, each with its file and number.
    package var source: [String] = []
    /// Whether the node has not run steadily since, so that it would break any other rule.
    package var isFatal = false

    package init(sent: [String] = [], expected: String, received: [String] = [], log: [String] = []) {
        self.sent = sent
        self.expected = expected
        self.received = received
        self.log = log
    }

    fileprivate func hasSameCause(as other: Finding) -> Bool {
        guard let crash, let otherCrash = other.crash else { return mistake != nil && mistake == other.mistake }
        // Compare the errors without their digits, because they name ports, which differ from rule to rule.
        return crash.source?.text == otherCrash.source?.text
            && crash.summary.filter { !$0.isNumber } == otherCrash.summary.filter { !$0.isNumber }
    }
}

/// The result of checking a rule.
package struct RuleVerdict: Sendable {
    package enum Outcome: Equatable, Sendable {
        case kept
        /// The node breaks the rule.
        case broken(Finding)
        /// The rule was not checked, for this reason.
        case skipped(String)
    }

    package let rule: Rule
    package let outcome: Outcome

    package init(_ rule: Rule, _ outcome: Outcome) {
        self.rule = rule
        self.outcome = outcome
    }

    /// Blames the rule, unless one of the earlier verdicts shows the same mistake.
    package init(_ rule: Rule, _ finding: Finding, after verdicts: [RuleVerdict]) {
        let first = verdicts.first { $0.finding?.hasSameCause(as: finding) == true }
        self.init(rule, first.map { .skipped($0.rule.asObstacle) } ?? .broken(finding))
    }

    package var isBroken: Bool { finding != nil }
    var finding: Finding? { if case .broken(let finding) = outcome { finding } else { nil } }

    /// The most specific advice that is known.
    package var hint: String { finding?.mistake?.hint ?? finding?.hint ?? rule.hint }
}

extension Rule {
    /// Returns the reason why the rule cannot be judged after these verdicts; nil if it can.
    package func obstacle(_ verdicts: [RuleVerdict]) -> String? {
        let obstacles = verdicts.filter { verdict in
            guard let finding = verdict.finding else { return false }
            return needs.contains(verdict.rule.number) || finding.isFatal && !needs.isEmpty
        }
        return obstacles.map(\.rule).min { $0.number < $1.number }?.asObstacle
    }

    var asObstacle: String { "needs rule \(number)" }
}
