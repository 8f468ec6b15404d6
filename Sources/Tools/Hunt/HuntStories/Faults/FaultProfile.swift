/// The part of a program's `Profile` on which faults depend. `Profile` explains the members.
package protocol FaultProfile: Sendable {
    var nodes: Int { get }
    var reads: Bool { get }
    var announcesLeaves: Bool { get }
    var oldVersion: OldVersion? { get }
    var maxClockLead: Duration { get }
    var traffic: Traffic { get }
    var hasContestedMessages: Bool { get }
    var startTime: Duration { get }
    var recoveryTime: Duration { get }
}
