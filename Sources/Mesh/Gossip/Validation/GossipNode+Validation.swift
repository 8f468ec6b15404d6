import Basics
import Hashing

/// Has the user's validator check each transaction once, where it enters the mesh.
///
/// If every node checked every transaction, two validators with different states or versions could disagree, and the
/// pools would never become equal. So a node trusts the native peers that validate for the same mesh.
extension GossipNode {
    // MARK: Whom to trust

    /// Returns the value with which a node says in its HANDSHAKE that it validates for this mesh; nil if this node has
    /// no validator. It depends on the sender, so a program cannot pass for a member by repeating what it was sent.
    func validationTag(of sender: NodeIdentity) -> UInt64? {
        settings.validatedMesh.map { SHA256.hash(Array("\($0) \(sender.id) \(sender.incarnation)".utf8)).word0 }
    }

    /// Returns whether the transactions that arrive on a link need a verdict.
    package mutating func needsValidation(on link: LinkID) -> Bool {
        links.source(of: link).map(needsValidation) ?? false
    }

    func needsValidation(from source: TransactionBatch.Source) -> Bool {
        guard validation != nil else { return false }
        switch source {
        case .submitter(.handover): return false
        case .submitter, .naive: return true
        case .native(let link), .reconciled(let link): return validation?.trustedLinks.contains(link) == false
        }
    }

    // MARK: Arrivals

    /// Keeps a valid transaction out of the pool until the validator has accepted it.
    mutating func hold(_ id: TransactionID, _ arrival: TransactionBatch.Arrival, now: Instant) {
        // The link may have closed by the time of the verdict. Only a naive peer's transaction can do without its link.
        let source: TransactionBatch.Source =
            switch arrival.source {
            case .native(let link), .reconciled(let link): .naive(link)
            case .submitter, .naive: arrival.source
            }
        let text = Array(batch.bytes[arrival.text])
        if validation?.isFull == true {
            enqueue(
                .rejected(.notStored("too many transactions are waiting for the validator")),
                from: source,
                now: now
            )
        } else {
            enqueue(pool.contains(id) ? .duplicate(id, text: text) : .unchecked(id, text: text), from: source, now: now)
        }
    }

    /// Refuses a transaction or a message. The answer follows those to the earlier transactions of its sender.
    mutating func reject(_ rejection: Rejection, from source: TransactionBatch.Source) {
        guard let waitingSince = validation?.waitingSince else {
            return batch.append(.rejected(rejection), source: source)
        }
        enqueue(.rejected(rejection), from: source, now: waitingSince)
    }

    private mutating func enqueue(
        _ content: ValidationQueue.Content,
        from source: TransactionBatch.Source,
        now: Instant
    ) {
        let entry = ValidationQueue.Entry(content: content, source: source, arrivedAt: now)
        if case .unchecked = content {
            validation?.append(entry)
        } else if case .submitter(.link) = source, validation?.isEmpty == false {
            validation?.append(entry)
        } else {
            addToBatch(entry)
        }
    }

    /// Returns the lines to write to the validator, one for each transaction that has arrived since the last call.
    package mutating func takeValidationRequests() -> [UInt8] { validation?.takeRequests() ?? [] }

    // MARK: Verdicts

    /// Handles a line of the validator's output. The transaction, or its rejection, becomes a part of the batch.
    package mutating func receivedVerdict(_ line: UnsafeRawBufferPointer, now: Instant) throws(BadVerdict)
        -> [GossipAction]
    {
        let verdict = try TransactionVerdict(line, using: &reader)
        guard let entry = validation?.first, case .unchecked(verdict.id, let text) = entry.content else {
            throw .outOfTurn
        }
        _ = validation?.popFirst()
        var actions: [GossipAction] = []
        // A peer may have brought the transaction meanwhile. Its sender must not be told that it was not stored.
        if let objection = verdict.objection, !pool.contains(verdict.id) {
            batch.append(.rejected(.byValidator(objection)), source: entry.source)
            if entry.source.isFromPeer { actions = [.notice(.rejectedFromPeer(verdict.id, reason: objection))] }
        } else {
            actions = enter(verdict.id, .init(source: entry.source, text: batch.keep(text)), now: now)
        }
        while let next = validation?.first {
            if case .unchecked = next.content { break }
            _ = validation?.popFirst()
            addToBatch(next)
        }
        return actions
    }

    /// Refuses all waiting transactions, because no verdict will come.
    package mutating func validatorFailed(_ problem: String) {
        _ = validation?.takeRequests()
        while let entry = validation?.popFirst() { addToBatch(entry, unchecked: problem) }
    }

    /// - Parameter problem: why an entry that needs a verdict has not got one.
    private mutating func addToBatch(_ entry: ValidationQueue.Entry, unchecked problem: String = "") {
        let outcome: TransactionBatch.Outcome =
            switch entry.content {
            case .unchecked: .rejected(.notStored(problem))
            case .duplicate(let id, let text): .duplicate(id: id, text: batch.keep(text))
            case .rejected(let rejection): .rejected(rejection)
            }
        batch.append(outcome, source: entry.source)
    }
}
