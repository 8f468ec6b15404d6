import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// The progress of taking the cluster down.
struct Shutdown {
    /// The nodes that were running when it began.
    let stopped: [String]
    /// Whether folders and data are kept. Once any request asks for that, later ones cannot delete them.
    var keepsData = false
    /// The nodes whose time to stop has run out.
    var killed: [String] = []
    var crashed: [String] = []
    /// Processes that left their node's group; nil until all nodes are at rest.
    var strays: Orphans?
    /// Whether all strays have exited, or the wait for them has timed out.
    var isOver = false
    /// The response to every `down` request.
    var result: DownResult?
}

/// Removes nodes, and takes the cluster down.
extension Cluster {
    /// How long to wait for killed strays to exit.
    private static let strayTimeout: Duration = .seconds(5)

    /// Deletes the folder of a removed node, whose process has exited, then forgets the node.
    func finishRemoval(of node: Node) {
        pageCache?.forget(node.name)
        node.output.awaitCopier(until: MonotonicClock.now() + NodeOutput.exitTimeout)
        logRotator.forget(node.logPath, isToBeDeleted: !node.keepsFolder)
        if node.keepsFolder {
            DaemonLog.noting { try folders.markAsKept(node.name, node.folder) }
        } else {
            node.leftBehind = deleteFolder(of: node)?.problem
        }
        forget(node)
        events.record(.nodeRemoved, node: node.name, message: "\(node.name): removed")
    }

    /// Stops every node, cleans up and ends the daemon.
    ///
    /// - Parameter done: called when everything is stopped and deleted; the daemon exits after this turn.
    func goDown(keepingData: Bool, done: @escaping (DownResult) -> Void) {
        if shutdown == nil {
            events.record(.supervisor, message: "the cluster is going down")
            logRotator.forgetAll(areToBeDeleted: !keepingData)
            shutdown = Shutdown(stopped: stoppedBefore + nodes.filter { !$0.lifecycle.isAtRest }.map(\.name))
            hooks.cancel()
        }
        if keepingData { shutdown?.keepsData = true }
        for node in nodes { node.handle { $0.stopRequested(at: loop.now) } }
        waiters.once(nothingRuns) { done(self.finish()) }
    }

    /// Whether all nodes, the strays they started and the rotations of logs that are kept have finished.
    private func nothingRuns() -> Bool {
        guard nodes.allSatisfy(\.lifecycle.isAtRest), !logRotator.isFinishing else { return false }
        if shutdown?.isOver == true { return true }
        let strays = shutdown?.strays ?? beginKillingStrays()
        if strays.isEmpty() { shutdown?.isOver = true }
        return shutdown?.isOver == true
    }

    /// Returns a watcher for the background processes of nodes, hooks and clients. Its `isEmpty()` kills those that it
    /// finds.
    func watchStrays() -> Orphans {
        Orphans(
            loop: loop,
            find: { [layout] () throws(SystemCallError) in try ProcessMarker.strays(of: layout) },
            emptied: { [unowned self] in meshChanged() }
        )
    }

    private func beginKillingStrays() -> Orphans {
        let strays = watchStrays()
        shutdown?.strays = strays
        loop.schedule(after: Self.strayTimeout) { [weak self] in
            guard let self, shutdown?.isOver == false else { return }
            events.record(.warning, message: "processes started by nodes have not exited after SIGKILL")
            shutdown?.isOver = true
            meshChanged()
        }
        return strays
    }

    /// Deletes the folders unless they are kept, and stops the event loop. Later calls return the first result.
    private func finish() -> DownResult {
        if let result = shutdown?.result { return result }
        let keepsData = shutdown?.keepsData ?? true
        folderSync.end(areToBeDeleted: !keepsData)
        let deadline = MonotonicClock.now() + NodeOutput.exitTimeout
        for node in nodes { node.output.awaitCopier(until: deadline) }
        if let copy { DaemonLog.noting(copy.removeSharedMemory) }
        var result = DownResult(stopped: shutdown?.stopped ?? [], left: [])
        result.killed = shutdown?.killed ?? []
        result.crashed = shutdown?.crashed ?? []
        if !keepsData {
            result.failed = clearLeftovers()
            deleteFolders(&result)
        }
        close(keepingState: keepsData || !result.failed.isEmpty || !nodes.isEmpty)
        // In the next turn, after the responses are sent.
        loop.schedule(at: loop.now) { [loop] in loop.stop() }
        shutdown?.result = result
        return result
    }

    private func close(keepingState keepsState: Bool) {
        recordProgress()
        events.record(.supervisor, message: "the cluster is down")
        // Before the lock file is deleted: after that another daemon may write events.
        events.close()
        if copy == nil {
            DaemonLog.noting {
                try LastCursors(event: events.lastCursor, message: messages.lastCursor).save(in: layout)
            }
        }
        wire.stop()
        // Faults do not outlive the mesh: users would not expect them in the next one.
        faults = Faults()
        if keepsState {
            DaemonLog.noting { try stateSaver.saveNow() }
        } else {
            stateSaver.cancel()
        }
        DaemonFiles(layout: layout).remove(keepingState: keepsState)
    }

    /// Retries earlier failed deletions. Returns the paths that still cannot be deleted, with the reasons.
    private func clearLeftovers() -> [String] {
        do throws(SystemCallError) {
            return try folders.clearLeftovers()
        } catch {
            return ["\(layout.stateFolder): \(error)"]
        }
    }

    /// Deletes the folders of all nodes. A node whose folder cannot be deleted stays recorded, so that the next `down`
    /// retries.
    private func deleteFolders(_ result: inout DownResult) {
        for node in nodes {
            switch deleteFolder(of: node) {
            case nil: forget(node)
            case let left? where left.isForeign:
                result.left.append(left.problem)
                forget(node)
            case let left?: result.failed.append(left.problem)
            }
        }
        result.left += foreignFolders(besides: result.left + result.failed)
    }

    /// Returns what else has a node's name in the directory, except paths already in `named`.
    private func foreignFolders(besides named: [String]) -> [String] {
        let original = setup.plan.original.map { layout.nodePath(NodeName.name(of: $0)) }
        let names = (try? Directory.list(layout.directory)) ?? []
        return names.filter { NodeName.number(ofName: $0) != nil }.sorted()
            .map { layout.nodePath($0) }
            .filter { path in !named.contains { $0.hasPrefix("\(path):") } }
            .map { $0 == original ? "\($0): your own node" : "\($0): \(FolderOrigin(of: $0).text)" }
    }

    /// Deletes a node's folder. If it remains, warns and returns its path with the reason.
    private func deleteFolder(of node: Node) -> (problem: String, isForeign: Bool)? {
        let left: (problem: String, isForeign: Bool)
        do throws(SystemCallError) {
            if try folders.delete(node.name, node.folder) == .deleted { return nil }
            let reason = "its \(FolderIdentity.fileName) is missing or belongs to another node"
            left = ("\(node.folderPath): \(reason); delete it yourself if you do not need it", isForeign: true)
        } catch {
            left = ("\(node.folderPath): \(error)", isForeign: false)
        }
        events.record(.warning, node: node.name, message: "not deleted: \(left.problem)")
        return left
    }
}
