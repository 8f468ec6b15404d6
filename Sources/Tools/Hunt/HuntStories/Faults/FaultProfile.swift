import Supervision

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

extension FaultProfile {
    /// The number of nodes including the jobs, as the first line of a story gives it.
    package var size: Int { nodes + cast.jobs.count }
    /// The members with which a life begins. Jobs leave gaps in their numbers.
    package var founders: [NodeName] { NodeName.upTo(size).filter { !cast.jobs.contains($0) } }
}
