import Basics
import JSON

/// Handles every incoming message, and checks, stores and forwards transactions.
///
/// Handled one by one, each transaction would cost a write to the file and another for every peer. The transactions of
/// one turn share these writes, and no timer holds any of them back.
///
/// ``received(_:on:now:)`` reads the message (``MessageReader``), checks the transaction (``TransactionInspector``) and
/// adds it to the turn's ``TransactionBatch``. ``identifyArrivals(now:)`` hashes the transactions that have gathered and
/// looks them up in the pool (``PoolIndex``). At the end of the turn, ``BatchShell/finishBatch(now:)`` stores the batch
/// and pushes it to the links that ``pushPlan()`` returns.
extension GossipNode {
    /// Handles a message that has arrived on a link.
    ///
    /// - Parameter bytes: one whole text message, which is not used after the call.
    package mutating func received(_ bytes: UnsafeRawBufferPointer, on link: LinkID, now: Instant) -> [GossipAction] {
        guard let source = links.source(of: link) else { return [] }
        if let plain = PlainTransaction(message: bytes), inspector.admit(plain) {
            batch.add(line: plain.text, from: source)
            return []
        }
        if case .native = source, let plain = PlainTransaction(missed: bytes), inspector.admit(plain) {
            batch.add(line: plain.text, from: .reconciled(link))
            return []
        }
        let message: Message
        do {
            message = try reader.read(bytes)
        } catch {
            return identifyArrivals(now: now) + receivedUnreadable(error, from: source)
        }
        guard case .transaction(let data, let isMissed) = message else {
            // Other messages may refer to the transactions that have just arrived, so add these to the pool first.
            return identifyArrivals(now: now) + received(message, on: link, from: source, now: now)
        }
        do {
            try admit(data, of: bytes, from: isMissed && source == .native(link) ? .reconciled(link) : source)
            return []
        } catch {
            // A client's answers keep the order of its transactions.
            let actions = identifyArrivals(now: now)
            reject(error, from: source)
            return actions
        }
    }

    /// Returns whether the other end of a link is a node, and not a client. To ask again for the same link costs little,
    /// because the link table remembers its last answer.
    package mutating func isPeer(_ link: LinkID) -> Bool {
        links.source(of: link)?.isFromPeer ?? false
    }

    /// Handles any message but a TRANSACTION.
    private mutating func received(
        _ message: Message,
        on link: LinkID,
        from source: TransactionBatch.Source,
        now: Instant
    ) -> [GossipAction] {
        guard let peer = links[link]?.peer else { return [] }
        switch (message, peer) {
        case (.transaction, _):
            return []
        case (.handshake(let handshake), _):
            return received(handshake, on: link, now: now)
        case (.subscribe(let subscription), _):
            guard links[link]?.maySubscribe == true else {
                return receivedUnreadable(.unknownType(MessageType.subscribe.rawValue), from: source)
            }
            return [.subscribe(link, subscription)]
        case (_, .unknown), (_, .naive):
            return refuse(source)
        // Comparing pools.
        case (.digest(let theirs), .native):
            antiEntropy.requestsHaveEnded(on: link)
            return compare(with: theirs, on: link, now: now)
        case (.stop, .native):
            transfers[link] = nil
            return []
        case (.summaries(let prefix, let theirs), .native):
            return compare(prefix, with: theirs, on: link, now: now)
        case (.ids(let prefix, let theirs), .native):
            return announceAtOnce(now: now) + exchange(prefix, with: theirs, on: link, now: now)
        case (.want(let ids), .native):
            queue(ids, for: link)
            return announceAtOnce(now: now)
        case (.have(let ids), .native(let sender)):
            return receivedHave(ids, from: sender, on: link, now: now)
        // Only for full meshes.
        case (.tunnels(let opened, let closed), .native(let sender)):
            receivedTunnels(opened: opened, closed: closed, from: sender)
            return []
        // Only for partial meshes.
        case (.graft(let ids), .native(let sender)):
            receivedGraft(ids, from: sender, on: link)
            return []
        case (.prune, .native(let sender)):
            receivedPrune(from: sender)
            return []
        case (.walk(let address, let steps), .native(let sender)):
            return receivedWalk(address, steps: steps, from: sender, on: link, now: now)
        case (.shuffle(let addresses, let steps), .native(let sender)):
            return receivedShuffle(addresses, steps: steps, from: sender)
        case (.leave(let instead), .native(let sender)):
            return receivedLeave(sender, on: link, instead: instead, now: now)
        }
    }

    /// Handles a TRANSACTION message from an HTTP request or the supervisor. The answer follows once the batch is
    /// stored.
    package mutating func submitted(_ message: UnsafeRawBufferPointer, by request: UInt64) {
        let source = TransactionBatch.Source.submitter(.request(request))
        do throws(Rejection) {
            let content: Message
            do {
                content = try reader.read(message)
            } catch {
                throw rejection(error)
            }
            guard case .transaction(let data, _) = content else { throw .unknownType("that is not TRANSACTION") }
            try admit(data, of: message, from: source)
        } catch {
            reject(error, from: source)
        }
    }

    /// Handles a transaction from the pool file of a node that has left the mesh, as if a client had submitted it.
    package mutating func handedOver(_ text: UnsafeRawBufferPointer) throws(Rejection) {
        try beginRestoring(text)
        batch.add(text, from: .submitter(.handover))
    }

    /// Checks a transaction, and adds it to the batch.
    private mutating func admit(
        _ data: JSONEntry,
        of bytes: UnsafeRawBufferPointer,
        from source: TransactionBatch.Source
    ) throws(Rejection) {
        try inspector.admit(data, on: reader.tape)
        batch.add(UnsafeRawBufferPointer(rebasing: bytes[data.range]), from: source)
    }

    /// Hashes the transactions that have arrived since the last call, and looks them up in the pool.
    package mutating func identifyArrivals(now: Instant) -> [GossipAction] {
        guard !batch.arrivals.isEmpty else { return [] }
        var actions: [GossipAction] = []
        for (index, result) in identifyAdmitted().enumerated() {
            let arrival = batch.arrivals[index]
            switch result {
            case .failure(let rejection):
                reject(rejection, from: arrival.source)
            case .success(let id) where needsValidation(from: arrival.source):
                hold(id, arrival, now: now)
            case .success(let id):
                let more = enter(id, arrival, now: now)
                if !more.isEmpty { actions += more }
            }
        }
        batch.removeArrivals()
        return actions
    }

    /// Adds an acceptable transaction to the pool and to the items of the batch, as a new one or as a duplicate.
    @inline(__always)
    mutating func enter(_ id: TransactionID, _ arrival: TransactionBatch.Arrival, now: Instant) -> [GossipAction] {
        // Inserting before the write makes a second copy in this batch a duplicate. `batchFailed` undoes it.
        guard pool.insert(id, at: .pending) else {
            if case .reconciled(let link) = arrival.source {
                antiEntropy.source.delivered(on: link, bytes: arrival.text.count)
            }
            batch.append(.duplicate(id: id, text: arrival.text), source: arrival.source)
            return receivedDuplicate(id, from: arrival.source, now: now)
        }
        let source = effectiveSource(of: id, from: arrival.source)
        receivedNew(id, from: source, now: now)
        batch.append(.new(id: id, text: arrival.text), source: source)
        antiEntropy.received(id)
        if case .reconciled(let link) = arrival.source {
            antiEntropy.found(on: link, bytes: arrival.text.count, now: now)
            catchUp.fetched(poolCount: pool.count, now: now)
        }
        return []
    }

    /// Hashes the transactions that ``inspector`` has admitted, and prepares the pool to look them up.
    mutating func identifyAdmitted() -> [Result<TransactionID, Rejection>] {
        let results = inspector.identifyAdmitted()
        pool.prepareToInsert(results.lazy.compactMap { try? $0.get() })
        return results
    }

    // MARK: Rejected messages

    private mutating func refuse(_ source: TransactionBatch.Source) -> [GossipAction] {
        if case .submitter = source {
            reject(.unknownType("of native peers"), from: source)
            return []
        }
        return [
            .notice(.ignoredMessage("the peer sent a message for native nodes, but has not said that it is native"))
        ]
    }

    /// Closes the link only to a native peer, which has claimed to speak this protocol. A naive peer may have messages
    /// of its own, and a client waits for an answer.
    private mutating func receivedUnreadable(_ error: MessageError, from source: TransactionBatch.Source)
        -> [GossipAction]
    {
        switch source {
        case .native(let link), .reconciled(let link):
            return [.close(link, .protocolViolation(error.description))]
        case .naive:
            return [.notice(.ignoredMessage(error.description))]
        case .submitter:
            reject(rejection(error), from: source)
            return []
        }
    }

    private func rejection(_ error: MessageError) -> Rejection {
        switch error {
        case .unknownType(let type): .unknownType(type)
        case .badMember: .badField(error.description)
        case .notJSON, .notAnObject, .noType: .malformedMessage(error.description)
        }
    }

    // MARK: The batch

    /// Records where the shell has stored the batch's new transactions, in order.
    mutating func locateBatch(at locations: [TextLocation]) {
        precondition(locations.count == batch.newCount)
        pool.locateNewest(at: locations)
    }

    /// Announces the stored batch, and empties it.
    mutating func batchStored(now: Instant) {
        for item in batch.items {
            guard case .new(let id, _) = item.outcome else { continue }
            announce(id, from: item.source, now: now)
        }
        antiEntropy.stored(batch.newCount, now: now)
        batch.reset()
    }

    /// Removes the batch's new transactions from the pool, because the shell could not store them.
    package mutating func batchFailed() {
        pool.removeNewest(batch.newCount)
        antiEntropy.storingFailed()
        batch.reset()
    }

    /// Schedules a comparison with peers to fetch missing transactions, now that the pool file can be written again
    /// after ``batchFailed()``.
    package mutating func poolBecameWritable(now: Instant) {
        antiEntropy.poolBecameWritable(now: now)
    }
}

/// Transactions to send to some links.
package struct Push: Equatable, Sendable {
    package var links: [LinkID]
    /// Ranges of ``TransactionBatch/bytes``, in order of arrival.
    package var texts: [Range<Int>]
}

extension GossipNode {
    /// Returns which transactions of the batch to push to which links. Call this before ``batchStored(now:)``.
    ///
    /// - In a full mesh, a node pushes the transactions that clients submit to it to every native peer, so that each
    ///   node gets one copy. It does not forward transactions from a native peer, since that peer has pushed them to
    ///   everybody. Only private nodes may have been left out; ``Relays`` decides who forwards to them.
    /// - In a partial mesh, a node forwards everything but reconciled transactions along the tree.
    /// - Naive peers get every new transaction that they have not sent themselves, since they do not compare pools.
    /// - A peer that has not identified itself may be native, and gets only transactions that did not come from a
    ///   native node.
    package mutating func pushPlan() -> [Push] {
        guard batch.newCount > 0 else { return [] }
        let targets = links.pushTargets()
        var plan = pushesToNatives(targets.native)
        plan += pushes(to: targets.naive) { _ in true }
        plan += pushes(to: targets.unnamed) { !$0.isFromNative }
        return plan
    }

    // MARK: Native peers

    /// The links over which native peers have pushed transactions of the batch, in order of first use.
    var nativeSenders: [LinkID] {
        var senders: [LinkID] = []
        for item in batch.items {
            if case .native(let link) = item.source, !senders.contains(link) { senders.append(link) }
        }
        return senders
    }

    // MARK: Others

    /// Returns the pushes to peers that are not native. All of them share one push, unless some peers have sent
    /// transactions of the batch themselves.
    private func pushes(to targets: [LinkID], from isWanted: (TransactionBatch.Source) -> Bool) -> [Push] {
        if targets.isEmpty { return [] }
        let senders = Set(
            batch.items.compactMap { item in
                if case .naive(let link) = item.source { link } else { nil }
            }
        )
        let groups = senders.isEmpty ? [targets] : targets.map { [$0] }
        return groups.compactMap { group in
            let own = senders.filter { isSamePeer($0, group[0]) }
            let texts = newTexts { source in
                if case .naive(let sender) = source, own.contains(sender) { return false }
                return isWanted(source)
            }
            return texts.isEmpty ? nil : Push(links: group, texts: texts)
        }
    }

    /// Returns whether the naive peer that opened `accepted` is the one that this node has dialled over `dialled`.
    private func isSamePeer(_ accepted: LinkID, _ dialled: LinkID) -> Bool {
        guard accepted != dialled else { return true }
        guard let named = links[accepted]?.addresses.first else { return false }
        return links[dialled]?.addresses.contains { $0.key == named.key } ?? false
    }

    func newTexts(from isWanted: (TransactionBatch.Source) -> Bool) -> [Range<Int>] {
        batch.items.compactMap { item in
            guard case .new(_, let text) = item.outcome, isWanted(item.source) else { return nil }
            return text
        }
    }
}
