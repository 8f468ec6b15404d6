import Basics
import ControlAPI
import Gossip

/// Applies the requested faults to this node's links.
extension Worker {
    /// Replaces the current faults with `ordered`.
    func apply(_ ordered: WorkerFaults) {
        if faults == nil, ordered.peers.isEmpty { return }
        let before = faults
        let fresh = LinkFaults(ordered, of: settings.name, replacing: before)
        faults = fresh
        for link in Array(node.links.all) {
            if fresh.isCut(link) {
                carrier(of: link.id)?.drop()
            } else if let before {
                release(link, before, fresh)
            }
        }
        failHangingDials()
        // Dials healed peers now rather than after the current redial pause.
        let cut = Set(ordered.peers.filter(\.isCut).compactMap(\.address))
        let healed = before?.faults.peers.filter(\.isCut).compactMap(\.address).filter { !cut.contains($0) } ?? []
        if !healed.isEmpty, !awaitsFaults { execute(node.redial(healed, now: loop.now)) }
        forgetFaultsIfOver()
        armDelayTimer()
    }

    /// Sends the delayed messages of a link that no longer delays any, or has another rate. Compares pools if the link
    /// has lost messages.
    private func release(_ link: LinkTable.Link, _ before: LinkFaults, _ now: LinkFaults) {
        let (old, new) = (before.impairment(of: link), now.impairment(of: link))
        guard old != new else { return }
        let isUndelayed = new.delayMilliseconds == 0 && new.bytesPerSecond == nil
        // Messages that wait for a very low rate must not hold up those that are sent at a higher one.
        if isUndelayed || old.bytesPerSecond != new.bytesPerSecond {
            faults?.release(link.id, now: loop.now)
            paces[link.id] = nil
        }
        guard old.losesMessages else { return }
        node.payloadSkipped(on: link.id)
        execute(node.drained(link.id))
    }

    private func forgetFaultsIfOver() {
        if faults?.isOver == true { faults = nil }
    }

    // MARK: Links

    /// Drops a link to a peer that is cut off.
    ///
    /// - Returns: whether the link was dropped.
    func endIfCut(_ link: LinkID) -> Bool {
        guard let faults, let known = node.links[link], faults.isCut(known) else { return false }
        carrier(of: link)?.drop()
        return true
    }

    /// Drops a link if this message is the HANDSHAKE of a peer that is cut off.
    ///
    /// - Returns: whether the link was dropped.
    func endIfCut(_ link: LinkID, saying message: UnsafeRawBufferPointer) -> Bool {
        guard let faults, node.links[link]?.isNative == false else { return false }
        guard let handshake = node.readHandshake(message), faults.isCut(handshake) else { return false }
        carrier(of: link)?.drop()
        return true
    }

    /// Whether this is the HANDSHAKE of a peer that is cut off.
    func isCut(sayingHandshake body: [UInt8]) -> Bool {
        guard let faults, let handshake = body.withUnsafeBytes({ node.readHandshake($0) }) else { return false }
        return faults.isCut(handshake)
    }

    /// Lets a dial fail if its peer is cut off: soon, or if the cut is silent, when a dial without an answer times out.
    ///
    /// - Returns: false if the caller has to dial.
    func failIfCut(_ dial: DialID, to address: NodeAddress) -> Bool {
        switch faults?.cut(address) {
        case nil: return false
        case .refused: refuse(dial)
        case .silent:
            faults?.hang(dial, to: address, until: loop.now + transport.limits.dialTimeout)
            armDelayTimer()
        }
        return true
    }

    private func failHangingDials() {
        for dial in faults?.takeFailedDials(now: loop.now) ?? [] { execute(node.failed(dial, now: loop.now)) }
    }

    /// Reports a dial as failed without attempting it. As with a real dial, the failure arrives in a later turn.
    func refuse(_ dial: DialID) {
        loop.schedule(at: loop.now) { [weak self] in
            guard let self else { return }
            execute(node.failed(dial, now: loop.now))
        }
    }

    // MARK: Messages

    /// Delays or drops a message if its link has a fault.
    ///
    /// - Returns: false if the caller has to send the message.
    func interfere(with message: [UInt8], on link: LinkID) -> Bool {
        guard let known = node.links[link], faults?.isImpaired(known) == true else { return false }
        return interfere(with: message, on: known)
    }

    private func interfere(with message: [UInt8], on link: LinkTable.Link) -> Bool {
        switch faults?.send(message, on: link, now: loop.now) {
        case .passes, nil: return false
        case .isLost:
            metrics.messagesLost += 1
            count(ByteCounts(sent: message.count), on: link.id)
            if reports != nil { report(message, on: link.id, isLost: true) }
        case .waits(let due):
            metrics.messagesDelayed += 1
            if reports != nil { report(message, on: link.id, delay: due - loop.now) }
            // Rearm the timer only if this message is due before all others, which is rare.
            if due < delayTimer.deadline { armDelayTimer() }
        case .isRefused: node.payloadSkipped(on: link.id)
        }
        return true
    }

    /// Pushes transactions one by one over a link that has a fault.
    ///
    /// - Returns: false if the link has no fault.
    func pushImpaired(_ texts: [Range<Int>], on link: LinkID) -> Bool {
        guard let known = node.links[link], faults?.isImpaired(known) == true else { return false }
        for text in texts { sendImpaired(MessageEncoder.transactionHead, node.batch.bytes[text], on: known) }
        return true
    }

    /// Sends a stored transaction over a link that has a fault.
    ///
    /// - Parameter head: the start of the message, up to the transaction.
    /// - Returns: false if the link has no fault.
    func sendImpaired(_ head: [UInt8], _ text: UnsafeRawBufferPointer, on link: LinkID) -> Bool {
        guard let known = node.links[link], faults?.isImpaired(known) == true else { return false }
        sendImpaired(head, text, on: known)
        return true
    }

    private func sendImpaired(_ head: [UInt8], _ text: some Sequence<UInt8>, on link: LinkTable.Link) {
        let message = head + text + [MessageEncoder.transactionTail]
        if interfere(with: message, on: link) { return }
        if reports != nil { report(message, on: link.id) }
        carrier(of: link.id)?.send(message)
    }

    private func armDelayTimer() {
        delayTimer.set(to: faults?.nextDeadline ?? .distantFuture)
    }

    /// Sends the messages whose delay is over, and reports the hanging dials that have timed out.
    func endDelays() {
        failHangingDials()
        for (link, messages, hasRoomAgain) in faults?.takeDue(now: loop.now) ?? [] {
            for message in messages { carrier(of: link)?.send(message) }
            if hasRoomAgain { execute(node.drained(link)) }
        }
        forgetFaultsIfOver()
        armDelayTimer()
    }
}
