import ControlAPI
import EventLoop
import Posix
import WireCalls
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
        case .calls(let node, let pid, let isComplete):
            takeBackCalls(of: node, pid: pid, isComplete: isComplete, &descriptors)
        case .call(let pid, let bytes):
            if let call = InterceptedCall(bytes: bytes) { interception.nodes[pid: pid]?.answer(call) }
        case .answering(let pid, let call): interception.nodes[pid: pid]?.latest = call
        case .cannotReceive(let pid): interception.nodes[pid: pid]?.takeBackFromWire()
        case .book(let change): DaemonLog.noting { apply(try BookChange(change)) }
        case .sendsDatagrams(let from, let to, let areTyped):
            interception.links.sendsDatagrams(from: from, to: to, areTyped: areTyped)
        case .overflowed(let from, let to, let count, let atUplink):
            interception.links.overflowed(from: from, to: to, count: count, atUplink: atUplink)
        case .lateness(let lateness): interception.lateness.reported(lateness, now: cluster.loop.now)
        case .relaying(let id, let from, let to): interception.links.adopt(id, from: from, to: to)
        case .complete:
            isInHandover = false
            cluster.wire.handoverCompleted()
        case .synced(let request):
            cluster.wire.lastSynced = request
            cluster.meshChanged()
        case .traffic(let nodes):
            cluster.wire.traffic.answered(nodes)
            cluster.meshChanged()
        case .closed(let id):
            interception.links.closed(id)
            interception.guardedDials.closed(id)
        case .speaks(let id, let form): interception.links.speaks(id, form)
        case .sprung(let id, let from, let to, let type, let summary):
            interception.traps.sprung(id, from: from, to: to, type: type, summary: summary)
        case .met(let revision, let contacts): interception.contacts.reported(contacts, before: revision)
        case .loop(let senders): interception.transactionLoop.reported(senders: senders, isInherited: isInHandover)
        case .pipes(let report): cluster.observer?.drivers.received(report)
        case .messages(let batch): record(batch)
        }
    }

    private func apply(_ change: BookChange) {
        switch change {
        // This daemon's configuration decides about these.
        case .loopback, .added, .placed: break
        case .crossed(let id, let crossing?): cluster.interception.guardedDials.opened(id, crossing)
        default: cluster.interception.book.apply(change)
        }
    }

    private func takeBackCalls(of node: String, pid: Int, isComplete: Bool, _ descriptors: inout ReceivedDescriptors) {
        guard let pid = Int32(exactly: pid) else { return }
        guard let descriptor = descriptors.take() else {
            return DaemonLog.write("cannot observe the connections of \(node): too many open files; raise `ulimit -n`")
        }
        cluster.pageCache?.loseTrack(of: node, because: "an earlier daemon has started its process")
        cluster.interception.nodes.add(InterceptedCalls(descriptor), of: node, pid: pid, isComplete: isComplete)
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
