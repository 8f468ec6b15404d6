import Basics
import Gossip
import Posix

/// Synchronises the pool file, and recovers from failed writes.
extension Worker {
    /// Time between a write and the synchronisation that follows, if no submitter waits for it.
    private static let synchroniseAfter: Duration = .milliseconds(50)
    /// Pause between two attempts to recover.
    private static let recoveryPause: Duration = .seconds(1)

    /// Schedules a synchronisation of the pool file, unless an early enough one is scheduled already.
    func armSynchronisation() {
        guard poolFile.hasUnsynchronisedBytes, poolFile.failure == nil else { return }
        let due = poolFile.isSynchronisationDue ? loop.now : loop.now + Self.synchroniseAfter
        if due < synchroniseTimer.deadline { synchroniseTimer.set(to: due) }
    }

    /// Starts a synchronisation on the other thread, unless one is running. The loop wakes when it has ended.
    func beginSynchronisation() {
        do throws(SystemCallError) {
            try poolFile.beginSynchronisation(with: pendingAnswers.isEmpty ? nil : folder.descriptor)
            if !synchronisationResults.isRegistered, let descriptor = poolFile.synchroniser?.resultDescriptor {
                try loop.register(descriptor, source: synchronisationResults, interest: .readable)
            }
        } catch {
            poolFile.refuse(because: error)
            poolFailed(error)
        }
    }

    func synchronisationEnded() {
        do throws(SystemCallError) {
            try poolFile.collectSynchronisation()
            armSynchronisation()
        } catch {
            poolFailed(error)
        }
    }

    /// Schedules a recovery of the pool file. Until the recovery succeeds, the node is unhealthy and rejects
    /// transactions.
    ///
    /// - Parameter earlier: the previous failure, which is in the log already.
    func poolFailed(_ error: SystemCallError, after earlier: SystemCallError? = nil) {
        guard recoveryTimer == nil else { return }
        // Log each cause once, not at every attempt.
        if error.code != earlier?.code {
            log.write(.error, "cannot write transactions.json", ["error": "\(error)"])
        }
        recoveryTimer = loop.schedule(after: Self.recoveryPause) { [unowned self] in
            recoveryTimer = nil
            recoverPool()
        }
    }

    private func recoverPool() {
        let earlier = poolFile.failure
        do throws(SystemCallError) {
            try ensurePoolIsIntact()
            try poolFile.recover()
            log.write(.info, "transactions.json can be written again")
            node.poolBecameWritable(now: loop.now)
            supervisor?.poolChanged()
        } catch {
            poolFailed(error, after: earlier)
        }
    }
}

/// Watches the pool file for the changes of other programs.
extension Worker {
    /// Time between two checks while the node writes nothing. They fall on its heartbeats, so an idle node wakes no more often.
    private static let checkInterval: Duration = .seconds(2)
    /// The room that has to be left beside a new copy of the pool, so that making it does not fill the disk.
    private static let spareBytes: Int64 = 64 << 20

    /// Makes sure that transactions.json is the file that this node has written. Call this before each write.
    func ensurePoolIsIntact() throws(SystemCallError) {
        do throws(SystemCallError) {
            if try !poolFile.isIntact(at: folder.poolPath) {
                problems.isPoolDisplaced = true
                note(try folder.restore(&poolFile))
            }
            problems.isPoolDisplaced = false
        } catch {
            poolFile.refuse(because: error)
            throw error
        }
    }

    private func note(_ restoration: PoolFolder.Restoration) {
        let count = "\(node.pool.count - node.batch.newCount)"
        switch restoration {
        case .wasMissing:
            problems.wasPoolMissing = true
            log.write(.warn, "transactions.json was deleted or moved; wrote it again", ["transactions": count])
        case .keptAs(let name):
            problems.leftovers = folder.leftovers
            log.write(
                .warn,
                "another program has changed transactions.json; set that file aside, and wrote the pool again",
                ["transactions": count, "changed_file": name]
            )
        }
    }

    /// Checks the pool file although there is nothing to write, and updates the node's problems.
    func checkPool() {
        if !problems.leftovers.isEmpty { problems.leftovers = folder.leftovers }
        // A failed pool is checked before each attempt to recover it.
        guard poolFile.failure == nil else { return }
        do throws(SystemCallError) {
            try ensurePoolIsIntact()
        } catch {
            return poolFailed(error)
        }
        guard poolFile.copyFailure != nil, let free = try? FreeSpace(at: folder.targetFolder) else { return }
        if free.bytes > poolFile.end + min(poolFile.end, Self.spareBytes) { poolFile.makeCopy(in: folder.targetFolder) }
    }

    func checkPoolRegularly() {
        loop.schedule(at: (loop.now + .nanoseconds(1)).roundedUp(to: Self.checkInterval)) { [weak self] in
            guard let self else { return }
            checkPool()
            supervisor?.reportPool()
            checkPoolRegularly()
        }
    }

    /// Reads stored transactions for a peer or a client.
    func readPool(at offset: Int64, count: Int) throws(SystemCallError) -> [UInt8] {
        // Without a copy, the texts come from the file itself, and must not be those of somebody's edit.
        if poolFile.copyFailure != nil, try !poolFile.isIntact(at: folder.poolPath) {
            throw .damaged(PoolFile.name)
        }
        return try poolFile.read(at: offset, count: count)
    }

    func poolCannotBeRead(_ error: SystemCallError) {
        log.write(.error, "cannot read transactions.json", ["error": "\(error)"])
        problems.noteIncident("cannot read transactions.json: \(error)", now: loop.now)
    }
}
