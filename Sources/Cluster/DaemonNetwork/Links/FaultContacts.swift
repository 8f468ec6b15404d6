import ControlAPI

/// Gathers what the faults of links have affected, for the answer to the request that replaces them.
///
/// The daemon records the dials that a cut blocks. The wire process reports all other effects when it receives new faults,
/// before it confirms the change.
struct FaultContacts {
    /// What the daemon has seen of the current faults, and of those before the latest change.
    private var current: Set<FaultContact> = []
    private var replaced: Set<FaultContact> = []
    /// The contacts for the requests that wait for their answer, by the revision that each request has made.
    private var awaited: [Int: Set<FaultContact>] = [:]

    mutating func cut(from: String, to: String) { current.insert(FaultContact(from: from, to: to, effect: .cut)) }

    mutating func faultsChanged() { replaced = exchange(&current, with: []) }

    /// Keeps the contacts of the faults that this revision has just replaced, until ``take(before:)``.
    mutating func keep(before revision: Int) { awaited[revision] = replaced }

    /// Adds the contacts that the wire process has seen, unless no request waits for them.
    mutating func reported(_ contacts: [FaultContact], before revision: Int) { awaited[revision]?.formUnion(contacts) }

    mutating func take(before revision: Int) -> Set<FaultContact> { awaited.removeValue(forKey: revision) ?? [] }
}
