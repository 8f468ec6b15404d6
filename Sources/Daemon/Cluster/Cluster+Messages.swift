import ControlAPI
import WebSocket
import Wire

/// Messages between nodes. Built-in workers report them while somebody watches, the wire process always does.
extension Cluster {
    /// How long a client that wants to read messages waits for nodes that do not answer.
    private static let patienceWithReporters: Duration = .seconds(1)

    /// How many messages a second a node may report one by one; nil while nobody watches, or if the wire process reports
    /// them.
    var reportRate: Int? {
        messages.isWatched && linkSource != .wire ? max(1, messages.perSecond / max(1, nodes.count)) : nil
    }

    func makeMessageLog() -> MessageLog {
        let log = MessageLog(loop)
        log.isFedOnDemand = { [unowned self] in linkSource == .workers }
        log.watchChanged = { [unowned self] in tellReporters() }
        log.catchUp = { [unowned self] start in
            whenSynced(within: Self.patienceWithReporters) { _ in start() }
        }
        return log
    }

    /// Tells everybody who reports messages whether somebody watches, and how many they may report. Does nothing if
    /// they know already.
    func tellReporters() {
        let rate = reportRate
        guard rate != toldReportRate else { return }
        toldReportRate = rate
        for node in nodes { node.link?.sendReportRate() }
    }

    /// Records the messages that a worker has sent.
    ///
    /// Workers do not know the names of peers that they have just dialled, only their addresses. Messages to peers
    /// outside the cluster are left out.
    func record(messages reported: UnsafeRawBufferPointer, from node: Node) throws(DamagedMessageBatch) {
        let names = nodeNames ?? findNodeNames()
        var reader = MessageBatchReader(reported)
        var batch = MessageBatch()
        while let entry = try reader.next() {
            guard let receiver = names[String(decoding: entry.to, as: UTF8.self)] else { continue }
            batch.append(entry.header, from: node.name, to: receiver, type: entry.type, text: entry.text)
        }
        try batch.bytes.span.withUnsafeBytes { bytes throws(DamagedMessageBatch) in try messages.append(bytes) }
    }

    /// Records the messages that the wire process has seen.
    func record(messagesOnWire batch: [UInt8]) {
        DaemonLog.noting { () throws(DamagedMessageBatch) in
            try batch.span.withUnsafeBytes { bytes throws(DamagedMessageBatch) in
                try messages.append(bytes)
                try noteTransactions(in: bytes)
                try wiring.links.noteSenders(in: bytes)
            }
        }
    }

    /// Tells the pools whose files are still empty that their programs have received transactions.
    private func noteTransactions(in batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        let unproven = nodes.filter { $0.pool?.isUnproven == true }
        if unproven.isEmpty { return }
        var reader = MessageBatchReader(batch)
        while let entry = try reader.next() {
            guard !entry.header.isLost, entry.type.elementsEqual("TRANSACTION".utf8) else { continue }
            let receiver = unproven.first { entry.to.elementsEqual($0.name.utf8) }
            receiver?.pool?.transactionReceived(after: .microseconds(entry.header.delayMicroseconds))
        }
    }

    /// Returns the name of each node by its name and by its address.
    private func findNodeNames() -> [String: String] {
        var names: [String: String] = [:]
        for node in nodes {
            names[node.name] = node.name
            guard node.settings.isPublic, let address = try? WebSocketURL(node.settings.address) else { continue }
            names[address.place] = node.name
        }
        nodeNames = names
        return names
    }
}
