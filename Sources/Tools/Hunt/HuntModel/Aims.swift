import ControlAPI
import HuntStories

/// Counts how often similar faults have met their trigger and had an effect, so that the search can avoid idle ones.
package struct Aims: Sendable {
    /// Shorter faults have their own counts, because they may end before any node sends a message.
    private static let briefLength: Milliseconds = 150
    /// The share of idle faults that a search spends on unlikely aims, because rare messages reach rarely run code.
    private static let idleBudget = 0.06
    /// An aim's chance is raised to one of these powers, to give the probability of keeping it.
    private static let strictness = (withinBudget: 2, beyondBudget: 10)

    private enum Aim: Hashable {
        case message(type: String?, from: Title?)
        case call(FileCall)
        case race(type: String?, silencesNode: Bool)
        case effect(Fault.Kind, namedNodes: Int, isBrief: Bool)
        case effectAtMessage(Fault.Kind)
        case anyNamedType
        case any(Fault.Kind)

        /// The wider aim, whose chance stands in for this one's until it has been tried.
        var family: Aim? {
            switch self {
            case .message(type: .some, _): .anyNamedType
            case .race: .any(.race)
            case .effect(let kind, _, _), .effectAtMessage(let kind): .any(kind)
            case .message, .call, .anyNamedType, .any: nil
            }
        }

        init(_ trigger: Fault.Trigger) {
            self = trigger.fileCall.map(Aim.call) ?? .message(type: trigger.type, from: trigger.from)
        }

        /// Returns nil if the search must not avoid such faults. The user has asked for lasting ones by name, and one with
        /// a certain effect is idle only if its node happens to be dead.
        init?(effectOf fault: Fault) {
            if fault.kind.isLasting || fault.kind.hasCertainEffect { return nil }
            if let race = fault.race {
                self = .race(type: race.type, silencesNode: !fault.titles.isEmpty)
            } else if fault.trigger != nil, !fault.kind.isOfNode {
                self = .effectAtMessage(fault.kind)
            } else {
                self = .effect(fault.kind, namedNodes: fault.titles.count, isBrief: fault.length < briefLength)
            }
        }
    }

    private var counts: [Aim: (tries: Int, hits: Int)] = [:]
    private var faults = (all: 0, idle: 0)

    package mutating func learn(from history: History, of story: Story) {
        let effects = Dictionary(history.faults.map { ($0.active.fault, $0.hadEffect) }) { $0 || $1 }
        for fault in story.faults {
            faults.all += 1
            if effects[fault] != true { faults.idle += 1 }
            if let trigger = fault.trigger { count(Aim(trigger), isHit: effects[fault] != nil) }
            if let hadEffect = effects[fault], let aim = Aim(effectOf: fault) { count(aim, isHit: hadEffect) }
        }
    }

    /// Counts a drawn fault as idle if no similar one has worked yet, so that one story does not repeat an untested aim.
    package mutating func doubt(_ fault: Fault) {
        let effect = Aim(effectOf: fault)
        // A whole kind is in doubt only if it acts on a node: a slow disk never affects a program that does not sync.
        let kind = fault.kind.isOfNode ? effect?.family : nil
        for case let aim? in [fault.trigger.map(Aim.init), effect, kind] where counts[aim]?.hits ?? 0 == 0 {
            counts[aim, default: (0, 0)].tries += 1
        }
    }

    /// Returns the probability of keeping a drawn fault or trigger, given its chance of having an effect. Unlikely ones
    /// are kept much more rarely once the search has used up its idle budget.
    package func acceptance(of chance: Double) -> Double {
        let isWithinBudget = Double(faults.idle) <= Self.idleBudget * Double(faults.all)
        let power = isWithinBudget ? Self.strictness.withinBudget : Self.strictness.beyondBudget
        return repeatElement(chance, count: power).reduce(1, *)
    }

    /// Returns the probability of keeping a drawn kind of fault.
    ///
    /// A kind that has an effect at least half the time is always kept, even beyond the idle budget. For example,
    /// `reorder` often finds no two datagrams to swap, but some bugs need it.
    package func acceptance(of kind: Fault.Kind) -> Double {
        let share = min(1, 2 * chance(of: .any(kind)))
        return share * share
    }

    /// These return estimates, which are 1 until a similar fault has missed.
    package func chance(of trigger: Fault.Trigger) -> Double { chance(of: Aim(trigger)) }
    package func chance(ofEffectOf fault: Fault) -> Double { Aim(effectOf: fault).map(chance) ?? 1 }

    private func chance(of aim: Aim) -> Double {
        let (tries, hits) = counts[aim] ?? (0, 0)
        return (Double(hits) + (aim.family.map(chance) ?? 1)) / Double(tries + 1)
    }

    private mutating func count(_ aim: Aim, isHit: Bool) {
        if let family = aim.family { count(family, isHit: isHit) }
        counts[aim, default: (0, 0)].tries += 1
        if isHit { counts[aim]?.hits += 1 }
    }
}
