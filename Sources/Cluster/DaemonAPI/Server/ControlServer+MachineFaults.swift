import ClusterConfig
import ClusterFiles
import ControlAPI
import Daemon
import DaemonNetwork
import JSON
import Posix

/// Requests about the faults of a node's machine: its clock, its disk and its power.
extension ControlServer {
    func setClock(of node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let seconds = request.query.clockOffsetSeconds
        if seconds != 0 { try requireMember(node) }
        // The next process begins with the right time.
        if seconds == 0, node.lifecycle.process == nil { return reply(.success(node.statusJSON)) }
        let before = node.status().faults
        try moveClock(of: node, to: seconds) { [self] error in
            announceFaults(of: node, since: before)
            reply(error.map { .failure($0) } ?? .success(node.statusJSON))
        }
    }

    private func moveClock(of node: Node, to seconds: Int, done: @escaping (APIError?) -> Void) throws(APIError) {
        let change = try ClockChange(of: node, in: network, to: Int32(seconds)) { [cluster] error in
            cluster.saver.saveChanges()
            done(error)
        }
        network.noteStopForClock(of: node.name)
        change.proceed()
    }

    /// Ends the ``NodeFaults`` of all nodes.
    ///
    /// - Parameter done: called once, with the error of a clock that could not be restored, if there is one.
    func healNodes(done: @escaping (APIError?) -> Void) {
        let faulty = parts.nodes.all.map { (node: $0, faults: $0.status().faults) }.filter { $0.faults != NodeFaults() }
        if faulty.isEmpty { return done(nil) }
        var remaining = faulty.count
        var firstError: APIError?
        for (node, faults) in faulty {
            let finish = { [self] (error: APIError?) in
                // A paused node resumes last, so that it does not run on with its other faults.
                if node.state == .paused { node.handle { $0.resumeRequested(at: node.loop.now) } }
                if node.isKeptDown { node.start() }
                announceFaults(of: node, since: faults)
                firstError = firstError ?? error
                remaining -= 1
                if remaining == 0 { done(firstError) }
            }
            network.disk(of: node.name)?.reset()
            do throws(APIError) {
                if faults.clockOffsetSeconds == 0 { finish(nil) } else { try moveClock(of: node, to: 0, done: finish) }
            } catch {
                finish(error)
            }
        }
    }

    private func announceFaults(of node: Node, since before: NodeFaults) {
        let (old, new) = (before.texts, node.status().faults.texts)
        for (verb, texts, others) in [("healed", old, new), ("set", new, old)] {
            for text in texts where !others.contains(text) {
                parts.events.record(.faults, message: "\(verb): \(node: node.name): \(text)")
            }
        }
    }

    func setDisk(of node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let delay = request.query.delay
        let fails = request.query.failsDisk
        let disk = network.disk(of: node.name)
        if delay ?? .zero > .zero || fails == true { try requireMember(node) }
        if delay ?? .zero > .zero { try network.requireSlowDisks() }
        if fails == true { try network.requireDiskErrors() }
        let before = node.status().faults
        // Each parameter leaves the other fault alone. A request without any ends the delay.
        let delayed = (fails == nil ? delay ?? .zero : delay).flatMap { disk?.setDelay($0) } ?? 0
        let failed = fails.flatMap { disk?.setFailing($0) } ?? 0
        announceFaults(of: node, since: before)
        reply(.success(node.statusJSON.adding("delayed", .integer(delayed)).adding("failed", .integer(failed))))
    }

    /// Builds a file trap from the query parameters of a request.
    func fileTrap(for operation: FileCall.Operation, _ query: APIQuery) throws(APIError) -> FileTrap {
        if query.newFile != nil, operation != .rename {
            throw APIError(.badRequest, "new_file works only with call=rename; for other calls, use file")
        }
        try network.requireFileTraps()
        if query.isAfterCall, !InterceptedCalls.outlastSignals {
            throw APIError(.conflict, "a trap after a call needs Linux 5.19")
        }
        var trap = FileTrap(
            id: network.traps.makeID(),
            FileCall(operation, of: query.file ?? "*", to: query.newFile),
            of: try query.sender.map(findNode)?.name,
            nth: query.nth,
            isAfter: query.isAfterCall,
            delay: query.delay ?? .zero
        )
        if query.isAtSectors { trap.condition = try pageCache().hasAppendAcrossSectors }
        return trap
    }

    func cutPower(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let query = request.query
        guard let list = query.nodeList, !list.isEmpty else {
            throw APIError(.badRequest, "name the nodes, as in nodes=1,2 or nodes=all; nothing was changed")
        }
        let names =
            list == "all"
            ? parts.nodes.all.filter { !$0.wanted.isJob }.map(\.name.text)
            : list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        let named = try names.map(findNodes).joined()
        let nodes = parts.nodes.all.filter { node in named.contains { $0 === node } }
        for node in nodes { try requireMember(node) }
        // A copy contains the working directories, and all of it is followed.
        let notes: [Sentence] = nodes.filter { parts.copy == nil && $0.settings.worksOutsideCluster(in: parts.layout) }
            .map {
                "the `directory` of \(node: $0.name) lies outside the cluster's directory, where files keep everything"
            }
        cluster.cutPower(of: nodes, try pageCache(), as: query) { [self] outcome in
            for node in nodes {
                network.book.record(.unplugged(node: node.name))
            }
            cluster.saver.saveChanges()
            reply(
                outcome.map { result -> JSONValue in
                    var result = result
                    result.notes += notes
                    return reply.json(of: result)
                }
            )
        }
    }

    func writeBack(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (cache, names) = (try pageCache(), parts.nodes.all.map(\.name))
        let path = request.query.file.map { $0.hasPrefix("/") ? $0 : "\(parts.layout.directory)/\($0)" }
        cache.synchronised(path, among: names)
        for job in parts.nodes.all where job.isDone && path == nil { cache.release(job: job.name) }
        reply(.success(cache.use.labelled(with: parts.nodes.labels).json(addedTo: AffectedNodes(names).json)))
    }

    func requireMember(_ node: Node) throws(APIError) {
        guard node.wanted.isJob else { return }
        throw APIError(
            .conflict,
            "\(node.wanted.mention) is a job, and faults cannot be applied to jobs; leave it out"
        )
    }

    private func pageCache() throws(APIError) -> PageCache {
        guard let cache = network.pageCache else {
            let advice = "Add it, and start again with: supervisor down --keep && supervisor up"
            throw APIError(.conflict, "a power cut needs `power_cuts: true` in cluster.yaml\n\(advice)")
        }
        try network.require(for: "power cuts")
        return cache
    }
}
