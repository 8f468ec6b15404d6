import EventLoop
import Posix
import WireModel

/// Passes each report of the wire process to the part of the daemon that needs it.
final class WireReports {
    private unowned let cluster: Cluster
    /// Whether the wire process is still reporting what it has kept from an earlier daemon.
    private var isInHandover = false

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    func received(_ report: WireReport, _ descriptors: inout ReceivedDescriptors) {
        let interception = cluster.interception
        switch report {
        case .hello: isInHandover = true
        case .calls(let node, let pid): takeBackCalls(of: node, pid: pid, &descriptors)
        case .relaying(let id, let from, let to): interception.links.adopt(id, from: from, to: to)
        case .complete:
            isInHandover = false
            cluster.wire.handoverCompleted()
        case .synced(let request):
            cluster.wire.lastSynced = request
            cluster.meshChanged()
        case .closed(let id): interception.links.closed(id)
        case .speaks(let id, let form): interception.links.speaks(id, form)
        case .sprung(let id, let from, let to, let type): interception.traps.sprung(id, from: from, to: to, type: type)
        case .loop(let senders): interception.transactionLoop.reported(senders: senders, isInherited: isInHandover)
        case .messages(let batch): record(batch)
        }
    }

    private func takeBackCalls(of node: String, pid: Int, _ descriptors: inout ReceivedDescriptors) {
        guard let pid = Int32(exactly: pid) else { return }
        guard let descriptor = descriptors.take() else {
            return DaemonLog.write("cannot observe the connections of \(node): too many open files; raise `ulimit -n`")
        }
        cluster.interception.nodes.add(InterceptedCalls(descriptor), of: node, pid: pid)
    }

    private func record(_ batch: [UInt8]) {
        DaemonLog.noting {
            try batch.withUnsafeBytes {
                try cluster.observer?.record(messages: $0)
                try cluster.interception.links.noteSenders(in: $0)
            }
        }
    }
}
