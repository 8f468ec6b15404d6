/// The facts that faults need about a program. `Profile` supplies and documents them.
package protocol FaultProfile: Sendable {
    var nodes: Int { get }
    var reads: Bool { get }
    var cast: Cast { get }
    var oldVersion: OldVersion? { get }
    var maxClockLead: Duration { get }
    var traffic: Traffic { get }
    var hasContestedMessages: Bool { get }
    var startTime: Duration { get }
    var recoveryTime: Duration { get }
}
