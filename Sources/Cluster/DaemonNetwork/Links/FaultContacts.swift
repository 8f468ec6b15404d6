import ControlAPI
import Supervision
import WireCalls

/// Collects the effects of the faults of links. The request that replaces the faults gets them in its answer.
///
/// The daemon records the dials that a fault blocks or delays. The wire process reports all other effects when it receives new faults,
/// before it confirms the change.
struct FaultContacts {
    /// The effects that the daemon has seen of the current faults, and of the previous ones.
    private var current: Set<FaultContact> = []
    private var replaced: Set<FaultContact> = []
    /// The contacts for each unanswered request, by the revision of the faults that it has set.
    private var awaited: [Int: Set<FaultContact>] = [:]

    mutating func cut(from: NodeName, to: NodeName) { current.insert(FaultContact(from: from, to: to, effect: .cut)) }

    /// Notes the faults that hold a handshake up, in both directions.
    mutating func handshake(of dial: Dial, among endpoints: Endpoints) {
        let isLost = endpoints.roundTrip(of: dial) == nil
        for (from, to) in [(dial.from, dial.to), (dial.to, dial.from)] {
            guard isLost || endpoints.faults.impairment(from: from, to: to).delayMilliseconds > 0 else { continue }
            current.insert(FaultContact(from: from, to: to, effect: isLost ? .loss : .delay))
        }
    }

    mutating func faultsChanged() { replaced = exchange(&current, with: []) }

    /// Keeps the contacts of the faults that this revision has just replaced, until ``take(before:)``.
    mutating func keep(before revision: Int) { awaited[revision] = replaced }

    /// Adds the contacts that the wire process has seen, unless no request waits for them.
    mutating func reported(_ contacts: [FaultContact], before revision: Int) { awaited[revision]?.formUnion(contacts) }

    mutating func take(before revision: Int) -> Set<FaultContact> { awaited.removeValue(forKey: revision) ?? [] }
}
