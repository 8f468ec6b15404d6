import Basics
import CommandKit
import ControlAPI
import Posix
import Supervision

/// Compares the cluster and the machine before and after a measurement: the bytes sent, and whether the machine kept up.
struct BenchConditions {
    let before: ClusterStatus
    private let client: ControlClient
    private let wasBusy = Machine.current?.watchProcessors()

    init(_ client: ControlClient) throws(Failure) {
        self.client = client
        before = try client.status(measuring: true)
    }

    /// Returns the nodes that no longer have the process with which they began; nil without a daemon.
    func restartedNodes() -> [NodeName]? {
        // `describe` reports a daemon that does not answer.
        guard let pids = (try? client.status())?.nodes.map(\.pid) else { return nil }
        return before.members.filter { $0.state == .ready && !pids.contains($0.pid) }.map(\.name)
    }

    /// - Parameter churn: nil unless the run was that of a copy with `--churn`.
    func describe(in result: inout SpreadResult, _ meter: ByteMeter, churn: Churn? = nil) throws(Failure) {
        try meter.giveUp()
        result.label = before.name
        result.network = network
        let unready = before.members.filter { $0.state != .ready }.map { "\($0.name) (\($0.state.rawValue))" }
        if !unready.isEmpty { result.warnings.append("The figures leave out \(ReadableText.list(unready)).") }
        switch wasBusy?() {
        case true?:
            result.warnings.append(
                "This machine's processors were busy for the whole run, which may have slowed the nodes down."
            )
        case false?: break
        case nil:
            result.notes.append(
                "Under a CPU quota or an affinity mask, the bench cannot tell whether the processors kept up."
            )
        }
        let after: ClusterStatus
        do {
            after = try client.status(measuring: true)
        } catch let error where error.exitCode != .interrupted {
            return result.warnings.append("The daemon has not told the bytes and its lateness: \(error.message.plain).")
        }
        if let complaint = after.lateness?.since(before.lateness).complaint {
            result.warnings.append(complaint.prefix(1).uppercased() + complaint.dropFirst() + ".")
        }
        result.warnings += after.unreached.map { "Some traffic was neither counted nor delayed: \($0.plain)." }
        if let cause = causeOfNewCounts(in: after, churn) {
            return result.warnings.append("\(cause) during the run, so the bytes are not known.")
        }
        guard let first = before.bytesBetweenNodes, let last = after.bytesBetweenNodes, let waits = meter.bytesOfWaits
        else { return }
        result.bytesSent = max(0, last + (churn?.bytesOfRemoved ?? 0) - first - waits)
        if waits > 0 {
            result.notes.append(
                "Bytes that the nodes sent while the bench was only waiting for missing values are not counted."
            )
        }
    }

    /// Returns why some count of bytes may have begun anew. The wire process counts if there is one, or else each node.
    private func causeOfNewCounts(in after: ClusterStatus, _ churn: Churn?) -> String? {
        if before.supervisor?.pid != after.supervisor?.pid { return "The daemon was replaced" }
        if before.wirePID != after.wirePID { return "The wire process exited and closed the nodes' connections" }
        guard let churn else {
            return before.members.map(\.pid) == after.members.map(\.pid) ? nil : "Nodes have started or stopped"
        }
        let hasCrashed = churn.hasRemovedRestartedNode || after.members.contains { $0.restarts > 0 || $0.pid == nil }
        return hasCrashed && after.wirePID == nil ? "Nodes have crashed" : nil
    }

    private var network: String? {
        let regions = Set(before.members.compactMap(\.region)).count
        let hidden = before.members.count { $0.nat != nil }
        var parts = regions > 0 ? [ReadableText.count(regions, "region")] : []
        for (lines, rate) in [("uplinks", \NodeStatus.uplinkBytesPerSecond), ("downlinks", \.downlinkBytesPerSecond)] {
            let rates = Set(before.members.map { $0[keyPath: rate] })
            guard let slowest = rates.compactMap(\.self).min() else { continue }
            parts.append("\(lines) \(rates.count == 1 ? "of" : "from") \(ReadableText.rate(slowest))")
        }
        if hidden > 0 { parts.append("\(hidden) behind NAT") }
        if before.faultCount > 0 { parts.append("with faults") }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
}
