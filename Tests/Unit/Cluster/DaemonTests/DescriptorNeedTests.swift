import ClusterConfig
import ControlAPI
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct DescriptorNeedTests {
    @Test func whatDoesNotFitIsRefusedWithTheNumberNeeded() throws {
        let need = DescriptorNeed(560, of: ClusterPlan())
        try need.check(limit: need.count)
        let error = #expect(throws: APIError.self) { try need.check(limit: 1_024, isRoot: true) }
        #expect(error?.message.plain.hasSuffix("of this shell with: ulimit -n \(need.count)") == true)
    }

    /// Only root may raise the hard limit, and a running daemon keeps the one it was started with.
    @Test func theAdviceIsWhatHelps() {
        let need = DescriptorNeed(560, of: ClusterPlan())
        let raise = "sudo prlimit --pid $$ --nofile=\(need.count)"
        let start = #expect(throws: APIError.self) { try need.check(limit: 1_024, isRoot: false) }
        #expect(start?.message.plain.hasSuffix("this shell with: \(raise)") == true)
        let growth = #expect(throws: APIError.self) { try need.check(limit: 1_024, isInUse: true, isRoot: false) }
        #expect(growth?.message.plain.hasSuffix("supervisor down --keep && \(raise) && supervisor up 560") == true)
    }

    /// The wire process has two sockets for each of 4,950 connections.
    @Test func observedConnectionsCount() throws {
        var plan = ClusterPlan()
        plan.worker.command = ["./node"]
        #expect(DescriptorNeed(100, of: plan).count >= 2 * 4_950)
        plan.wire = .off
        try DescriptorNeed(100, of: plan).check(limit: 1_024)
    }
}
