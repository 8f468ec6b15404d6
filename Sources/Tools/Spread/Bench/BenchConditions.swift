import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel
import HuntRunner
import HuntSearch

/// Compares the cluster and the machine before and after a measurement: the bytes sent, and whether the machine kept up.
struct BenchConditions {
    let before: ClusterStatus
    private let client: ControlClient
    private let wasBusy = Machine.current?.watchProcessors()

    init(_ client: ControlClient) throws(Failure) {
        self.client = client
        before = try client.status(measuring: true)
    }

    /// - Parameter bytesOfRemoved: what nodes had sent when they were removed; nil if none was.
    func describe(in result: inout SpreadResult, bytesOfRemoved: Int? = nil) throws(Failure) {
        result.label = before.name
        result.network = network
        let unready = before.nodes.filter { $0.state != .ready }.map { "\($0.name) (\($0.state.rawValue))" }
        if !unready.isEmpty { result.warnings.append("The figures leave out \(ReadableText.list(unready)).") }
        switch wasBusy?() {
        case true?:
            result.warnings.append("The processors were busy throughout, so the times are partly this machine's.")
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
            return result.warnings.append("The daemon has not told the bytes and its lateness: \(error.message).")
        }
        if let complaint = after.lateness?.since(before.lateness).complaint {
            result.warnings.append(complaint.prefix(1).uppercased() + complaint.dropFirst() + ".")
        }
        result.warnings += after.unreached.map { "Some traffic was neither counted nor delayed: \($0)." }
        guard let first = Self.bytesSent(in: before), let last = Self.bytesSent(in: after) else { return }
        // A node that counts its own bytes begins anew when it restarts.
        if bytesOfRemoved == nil, before.nodes.map(\.pid) != after.nodes.map(\.pid) {
            return result.warnings.append("Nodes have started or stopped during the run, so the bytes are not known.")
        }
        result.bytesSent = max(0, last + (bytesOfRemoved ?? 0) - first)
    }

    private static func bytesSent(in status: ClusterStatus) -> Int? {
        if status.nodes.contains(where: { $0.state == .ready && $0.traffic == nil }) { return nil }
        return status.nodes.compactMap(\.traffic?.sentToNodes).reduce(0, +)
    }

    private var network: String? {
        let regions = Set(before.nodes.compactMap(\.region)).count
        let uplinks = Set(before.nodes.map(\.uplinkBytesPerSecond))
        let hidden = before.nodes.count { $0.nat != nil }
        var parts = regions > 0 ? [ReadableText.count(regions, "region")] : []
        if let slowest = uplinks.compactMap(\.self).min() {
            parts.append("uplinks \(uplinks.count == 1 ? "of" : "from") \(ReadableText.rate(slowest))")
        }
        if hidden > 0 { parts.append("\(hidden) behind NAT") }
        if !before.mesh.faults.isEmpty { parts.append("with faults") }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
}

extension PeerTraffic {
    /// Leaves out the peers outside the cluster, such as the bench itself.
    var sentToNodes: Int { peers.filter { NodeName.number(ofName: $0) != nil }.map { self[$0].sent }.reduce(0, +) }
}
