import Basics
import Gossip

/// Carries out the actions of the nodes' state machines.
extension Simulator {
    /// Ends a turn of a native node.
    ///
    /// - Parameter hop: number of links that the turn's transactions have crossed.
    mutating func finishTurn(of index: Int, _ actions: [GossipAction], hop: Int = 0) throws(SafetyViolation) {
        guard hosts[index].isNativeAndUp else { return }
        try execute(actions, on: index)
        if !hosts[index].node.batch.isEmpty {
            turn = Turn(host: index, hop: hop)
            if try finishBatch(now: clock(index)) == .interrupted { return stop(index) }
        }
        try sendTransfers(of: index)
        arm(index)
        try check(index)
    }

    /// Schedules the node's next deadline.
    mutating func arm(_ index: Int) {
        let deadline = hosts[index].node.nextDeadline
        guard hosts[index].isNativeAndUp, deadline != .distantFuture else { return }
        let instant = max(now + (deadline - clock(index)), now + .nanoseconds(1))
        if let wakesAt = hosts[index].wakesAt, wakesAt <= instant, wakesAt > now { return }
        hosts[index].wakesAt = instant
        queue.add(.wake(host: index), at: instant)
    }

    // MARK: Actions

    mutating func execute(_ actions: [GossipAction], on index: Int) throws(SafetyViolation) {
        for action in actions {
            switch action {
            case .dial(let dial, let address):
                try self.dial(dial, address, from: index)
            case .cancelDial(let dial):
                traffic.cancelledDials += 1
                guard let number = hosts[index].dials.removeValue(forKey: dial) else { continue }
                abandon(EndPoint(connection: number, end: .dialler))
            case .send(let link, let message):
                try send(message, from: link, of: index)
            case .sendTransactions(let link, let positions):
                try sendStored(at: positions, on: link, of: index)
            case .close(let link, let reason):
                if reason == .duplicate { traffic.duplicateLinks += 1 }
                close(EndPoint(link))
            // The simulation has no readers, and all its naive nodes listen.
            case .peersChanged, .notice, .subscribe, .openTunnel:
                break
            }
        }
    }

    /// Sends all that a node owes its peers, except over congested links.
    private mutating func sendTransfers(of index: Int) throws(SafetyViolation) {
        for link in hosts[index].node.transfers.keys.sorted() {
            let endPoint = EndPoint(link)
            if connections[endPoint.connection][endPoint.end].isCongested { continue }
            while case let piece = hosts[index].node.takePiece(for: link), !piece.isEmpty {
                try execute(piece, on: index)
            }
        }
    }

    private mutating func sendStored(at positions: [Int], on link: LinkID, of index: Int) throws(SafetyViolation) {
        for position in positions {
            let id = hosts[index].node.pool[position].id
            guard let number = ledger.number(of: id), hosts[index].disk.has(number) else { continue }
            try send(ledger.entries[number].missedMessage, transaction: number, from: link, of: index)
        }
    }
}

/// Stores, pushes and answers the transactions of a turn, in the order of ``Gossip/BatchShell/finishBatch(now:)``.
extension Simulator: BatchShell {
    /// The turn of one node.
    struct Turn: Sendable {
        var host = 0
        /// Number of links that the turn's transactions have crossed.
        var hop = 0
    }

    package var node: GossipNode {
        _read { yield hosts[turn.host].node }
        _modify { yield &hosts[turn.host].node }
    }

    package mutating func execute(_ actions: [GossipAction]) throws(SafetyViolation) {
        try execute(actions, on: turn.host)
    }

    package mutating func storeBatch() throws(SafetyViolation) -> StoreResult {
        let batch = node.batch
        let isKilled = hosts[turn.host].crashesOnNextWrite
        let kept = isKilled ? Int.random(in: 0...batch.newCount, using: &random) : batch.newCount
        var locations: [TextLocation] = []
        for item in batch.items {
            guard case .new(let id, let range) = item.outcome, locations.count < kept else { continue }
            locations.append(try write(id, batch.bytes[range], on: turn.host, hop: turn.hop))
        }
        return isKilled ? .interrupted : .stored(locations)
    }

    package mutating func push(_ pushes: [Push]) throws(SafetyViolation) {
        let batch = node.batch
        for push in pushes { try carryOut(push, batch, on: turn.host) }
    }

    /// Answers the submitters. There is never a failure to report, since the simulated disk accepts every write.
    package mutating func answerSubmitters(failure: String?) throws(SafetyViolation) {
        for item in node.batch.items {
            guard case .submitter(let submitter) = item.source else { continue }
            var message: [UInt8] = []
            switch item.outcome {
            case .new(let id, _):
                acknowledge(id, isDuplicate: false, in: &message)
            case .duplicate(let id, _):
                acknowledge(id, isDuplicate: true, in: &message)
            case .rejected(let rejection):
                MessageEncoder.appendError(rejection, to: &message)
            }
            guard case .link(let link) = submitter else { continue }
            try send(message, from: link, of: turn.host)
        }
    }

    private mutating func acknowledge(_ id: TransactionID, isDuplicate: Bool, in message: inout [UInt8]) {
        hosts[turn.host].disk.synchroniseNow()
        ledger.number(of: id).map { ledger.acknowledged($0) }
        MessageEncoder.appendSuccess(id: id, isDuplicate: isDuplicate, to: &message)
    }

    private mutating func write(_ id: TransactionID, _ text: ArraySlice<UInt8>, on index: Int, hop: Int)
        throws(SafetyViolation) -> TextLocation
    {
        guard let number = ledger.number(of: id), ledger.text(number) == text else {
            throw .invented(node: hosts[index].name, id)
        }
        guard !hosts[index].disk.has(number) else { throw .appliedTwice(node: hosts[index].name, id) }
        let location = TextLocation(offset: Int64(hosts[index].disk.count), count: Int32(text.count))
        hosts[index].disk.append(number, hop: hop, isStrict: settings.isStrict, now: now)
        ledger.stored(number, hop: hop, of: liveNatives, now: now)
        return location
    }

    private mutating func carryOut(_ push: Push, _ batch: TransactionBatch, on index: Int) throws(SafetyViolation) {
        let wanted = Set(push.texts)
        let numbers = batch.items.compactMap { item -> Int? in
            guard case .new(let id, let text) = item.outcome, wanted.contains(text) else { return nil }
            return ledger.number(of: id)
        }
        for link in push.links {
            let endPoint = EndPoint(link)
            if connections[endPoint.connection][endPoint.end].isCongested {
                hosts[index].node.payloadSkipped(on: link)
                continue
            }
            for number in numbers {
                try send(ledger.entries[number].message, transaction: number, from: link, of: index)
            }
        }
    }
}
