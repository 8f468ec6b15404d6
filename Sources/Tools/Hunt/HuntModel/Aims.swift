import ControlAPI
import HuntStories

/// Counts how often similar faults have met their trigger and had an effect, so that the search can avoid idle ones.
package struct Aims: Sendable {
    /// Shorter faults have their own counts, because they may end before any node sends a message.
    private static let briefLength: Milliseconds = 150

    private enum Aim: Hashable {
        case message(type: String?, from: Title?)
        case call(FileCall)
        case race(type: String?)
        case effect(Fault.Kind, namedNodes: Int, isBrief: Bool)

        init(_ trigger: Fault.Trigger) {
            self = trigger.fileCall.map(Aim.call) ?? .message(type: trigger.type, from: trigger.from)
        }

        init(effectOf fault: Fault) {
            self =
                fault.race.map { .race(type: $0.type) }
                ?? .effect(fault.kind, namedNodes: fault.titles.count, isBrief: fault.length < briefLength)
        }
    }

    private var counts: [Aim: (tries: Int, hits: Int)] = [:]

    package mutating func learn(from history: History, of story: Story) {
        let effects = Dictionary(history.faults.map { ($0.active.fault, $0.hadEffect) }) { $0 || $1 }
        for fault in story.faults {
            if let trigger = fault.trigger { count(Aim(trigger), isHit: effects[fault] != nil) }
            // The user has asked for lasting faults by name, and a hunt needs one that succeeds.
            if let hadEffect = effects[fault], !fault.kind.isLasting { count(Aim(effectOf: fault), isHit: hadEffect) }
        }
    }

    /// These return estimates, which are 1 until a similar fault has missed.
    package func chance(of trigger: Fault.Trigger) -> Double { chance(of: Aim(trigger)) }
    package func chance(of call: FileCall) -> Double { chance(of: .call(call)) }
    package func chance(ofEffectOf fault: Fault) -> Double { chance(of: Aim(effectOf: fault)) }

    private func chance(of aim: Aim) -> Double { counts[aim].map { Double($0.hits + 1) / Double($0.tries + 1) } ?? 1 }

    private mutating func count(_ aim: Aim, isHit: Bool) {
        counts[aim, default: (0, 0)].tries += 1
        if isHit { counts[aim]?.hits += 1 }
    }
}
