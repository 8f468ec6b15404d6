import ControlAPI
import HuntModel
import HuntStories

/// Decides whether a breach looks like an earlier finding: the same thing is wrong, after all faults of that finding.
///
/// Only the program's source could tell whether two breaches have one cause, so the hunt never says more than "looks like".
package struct Likeness: Sendable {
    /// The promise, the name of an anomaly, and the marks of a forbidden line or crash, or else its words without digits.
    /// An anomaly's name does not count if data was lost, because the readers' timing decides how that shows.
    private let symptom: [String]
    private let faults: [Fault]
    private let writes: Int
    private let isAnomaly: Bool
    package let loss: DataLoss

    package init(_ breach: Breach, in history: History, of story: Story, writes meaning: CheckerNeeds.Writes = .add) {
        loss = DataLoss(in: history, writes: meaning)
        let anomaly = loss.isEmpty ? breach.anomaly : nil
        let words = NodeAnswer.words(of: history.forbidden?.text.plain ?? "").filter { !$0.contains(where: \.isNumber) }
        let marks = history.forbidden?.marks ?? []
        symptom = [breach.promise, anomaly?.commonName ?? ""] + (marks.isEmpty ? words.map(String.init) : marks)
        isAnomaly = anomaly != nil
        // Further rounds only repeat the faults of the first.
        faults =
            story.rounds > 1 ? story.faults : (breach.time.map(history.until) ?? history).faults.map(\.active.fault)
        writes = history.calls.count { !$0.isRead && $0.outcome != .refused }
    }

    /// Returns whether another breach has the same thing wrong, and has not lost much more.
    package func hasSymptom(of other: Likeness) -> Bool { symptom == other.symptom && loss.includes(other.loss) }

    /// Returns whether a breach looks like this finding, whose story should be short.
    package func covers(_ other: Likeness, _ profile: Profile) -> Bool {
        guard hasSymptom(of: other) else { return false }
        // An anomaly that needs no fault shows in most lives, whatever their faults.
        if faults.isEmpty, isAnomaly { return true }
        // Without faults, only the number of writes tells findings apart. Shrinking leaves it up to a quarter too high.
        if faults.isEmpty { return other.faults.isEmpty && 4 * other.writes >= 3 * writes }
        let isAtCall = faults.contains { $0.fileCall != nil }
        var unmatched = other.faults.sorted(on: { $0.trigger == nil ? 0 : 1 })
        return faults.sorted(on: { $0.trigger == nil ? 1 : 0 }).allSatisfy { fault in
            if let place = unmatched.firstIndex(where: { $0.includes(fault, profile) }) {
                unmatched.remove(at: place)
                return true
            }
            // A slow disk or link only widens the moment, and a program may do a command's work by itself.
            let isAid = [.disk, .delay].contains(fault.kind) && faults.contains { $0.trigger != nil && $0 != fault }
            let isSpontaneous = fault.kind == .command && isAtCall && !other.faults.contains { $0.kind == .command }
            return isAid || isSpontaneous
        }
    }
}

extension Fault {
    /// Returns whether this fault does to a program what another does, at any node and for any length.
    fileprivate func includes(_ other: Fault, _ profile: Profile) -> Bool {
        let partitions: Set<Kind> = [.cut, .silence, .tear]
        let isSameKind =
            kind == other.kind || (kind, other.kind) == (.power, .kill)
            || partitions.isSuperset(of: [kind, other.kind])
        guard isSameKind, command == other.command else { return false }
        guard let wanted = other.trigger, wanted.fileCall != nil || wanted.type != nil else { return true }
        guard let trigger else { return false }
        guard let call = wanted.fileCall else { return trigger.type == wanted.type }
        return call.isLike(trigger.fileCall) || profile.points.areInOneGap(trigger, wanted, profile)
    }
}
