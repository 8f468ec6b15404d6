import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Posix
import Supervision
import WireCalls

/// Checks that nodes can listen on their ports.
struct PortCheck {
    let layout: Layout
    var loopback = Loopback()
    /// The ports that the cluster holds itself, and gives up before it starts the nodes.
    var vacated: Set<Int> = []

    /// Tries each port at its node's addresses. A port held by a running process of its own node is fine.
    ///
    /// - Throws: ``ControlAPI/APIError/Code/portInUse``, naming the process that holds the port.
    /// - Parameter new: nodes that have had no process. One with their marker is left over from a deleted cluster.
    func check(_ nodes: [NodeSettings], new: [NodeSettings] = []) throws(APIError) {
        var taken: [(node: NodeSettings, port: UInt16)] = []
        for node in nodes + new {
            for number in node.listeningPorts where !vacated.contains(number) {
                guard let port = UInt16(exactly: number), port > 0 else {
                    throw APIError(.configuration, "\(node.name) has the port \(number); expected 1 to 65535")
                }
                guard try isTaken(port, from: node) else { continue }
                if !loopback.isPlain || !BorrowedPort.claim(number) { taken.append((node, port)) }
            }
        }
        if taken.isEmpty { return }
        // Check markers first: the kernel's table of sockets has a line for every connection of the machine.
        let running = try runningNodes(among: nodes)
        taken.removeAll { running.contains($0.node.name) }
        guard let first = taken.first else { return }
        let problem: Sentence =
            "port \(first.port) of \(node: first.node.name) is taken; cannot find out by which process"
        let holders = try withAPIError(.portInUse, problem) { try self.holders(of: taken) }
        for ((node, port), holder) in zip(taken, holders) {
            if case .process(let process) = holder, nodes.contains(node),
                ProcessMarker.isPresent(layout.marker(of: node.name), in: process.pid)
            {
                continue
            }
            try assess(holder, of: port, node)
        }
    }

    /// Checks that the ports of `publish` are free, or held by this cluster's own wire process.
    func checkPublished(of nodes: [NodeSettings], besides wire: Int32?) throws(APIError) {
        for node in nodes {
            for port in node.published.keys.sorted() where !vacated.contains(port) {
                for address in SocketAddress.loopbacks(port: UInt16(clamping: port)) {
                    guard let (problem, remedy) = obstacle(toPublishingAt: address, besides: wire) else { continue }
                    throw APIError(
                        .portInUse,
                        "port \(port) \(problem), and \(node.mention) needs it as a published port; "
                            + "\(remedy), or set another number under `publish` in \(layout.configFile)"
                    )
                }
            }
        }
    }

    private func obstacle(toPublishingAt address: SocketAddress, besides wire: Int32?) -> (String, remedy: String)? {
        do {
            _ = try StreamSocket.listen(on: address, backlog: 1)
            return nil
        } catch {
            if error.isPermissionDenied { return ("is reserved for root", "allow your user to use it") }
            guard let inode = try? TCPSocket.inode(serving: address, .tcp) else {
                return ("cannot be opened (\(error))", "try again")
            }
            if wire.map(TCPSocket.inodes)?.contains(inode) == true { return nil }
            guard let holder = try? PortHolder.find(inode: inode) else {
                return ("is taken by another user's process", "end that process")
            }
            if holder.pid != CurrentProcess.pid, BorrowedPort.claim(Int(address.port ?? 0)) { return nil }
            return ("is taken by pid \(holder.pid) (\(holder.command))", remedy(for: holder.pid) ?? "end that process")
        }
    }

    private func holders(of taken: [(node: NodeSettings, port: UInt16)]) throws(SystemCallError) -> [PortHolder.Answer]
    {
        if loopback.isPlain {
            let holders = try PortHolder.find(ports: Set(taken.map(\.port)))
            return taken.map { holders[$0.port] ?? .nobody }
        }
        // The other nodes have the same port at their own addresses.
        return try taken.map { node, port throws(SystemCallError) in
            let address = loopback.actualAddresses(of: node.name, port: port)[0]
            guard let inode = try TCPSocket.inode(serving: address, .tcp) else { return .nobody }
            return try PortHolder.find(inode: inode).map(PortHolder.Answer.process) ?? .hidden
        }
    }

    /// Returns the nodes that have a running process, recorded or not.
    private func runningNodes(among nodes: [NodeSettings]) throws(APIError) -> Set<NodeName> {
        let marked = try withAPIError(.internalError, "cannot find out which nodes are running") {
            try ProcessMarker.processes(of: layout)
        }
        return Set(nodes.map(\.name)).filter { name in
            !ProcessMarker.leaders(among: marked[layout.marker(of: name)] ?? []).isEmpty
        }
    }

    private func isTaken(_ port: UInt16, from node: NodeSettings) throws(APIError) -> Bool {
        for address in loopback.actualAddresses(of: node.name, port: port) {
            do {
                _ = try StreamSocket.listen(on: address, backlog: 1)
            } catch {
                if error.code == EADDRINUSE { return true }
                throw APIError(.portInUse, "\(node: node.name) cannot listen: \(error)")
            }
        }
        return false
    }

    private func assess(_ holder: PortHolder.Answer, of port: UInt16, _ node: NodeSettings) throws(APIError) {
        switch holder {
        case .process(let process):
            throw taken(
                port,
                node,
                "is taken by pid \(process.pid) (\(process.command))",
                remedy: remedy(for: process.pid)
            )
        case .hidden: throw taken(port, node, "is taken by another user's process")
        // The port has just been released, or a connection uses it: if it stays taken, the node will report that.
        case .nobody: return
        }
    }

    /// Returns how to stop the cluster to which a process belongs; nil if it belongs to none.
    private func remedy(for pid: Int32) -> String? {
        // A wire process, which holds published ports, has no marker. It works in its cluster's directory.
        let folder = (try? Directory.canonicalPath("/proc/\(pid)/cwd")).map { Layout(directory: $0) }
        let isWire = folder?.runningDaemon.map { (try? ProcessStat.read(pid: pid))?.parent == $0 } == true
        guard let origin = ProcessMarker.cluster(of: pid) ?? (isWire ? folder?.directory : nil) else { return nil }
        // The cluster may have moved since it started the process.
        let places = [origin, try? Directory.canonicalPath("/proc/\(pid)/cwd/..")].compactMap(\.self)
        if let place = places.first(where: { Layout(directory: $0).hasRecord }) {
            return "stop the cluster in \(place) with `supervisor -C \(ReadableText.forShell(place)) down --keep`"
        }
        let all = (try? ProcessMarker.processes(of: Layout(directory: origin)))?.values.joined().map(\.pid) ?? [pid]
        let pids = all.sorted().map(String.init).joined(separator: " ")
        return "stop the remaining processes of the deleted cluster in \(origin) with `kill \(pids)`"
    }

    private func taken(_ port: UInt16, _ node: NodeSettings, _ how: String, remedy: String? = nil) -> APIError {
        let place = loopback.hosts == nil ? "" : " on all addresses"
        let isOwn = node.usualPort != nil && node.port == port
        let key = isOwn ? node.portKey : loopback.hosts == nil ? "base_port" : "port"
        return APIError(
            .portInUse,
            "port \(port) \(how)\(place), and \(node: node.name) needs it; "
                + "\(remedy ?? "end that process"), or choose another port "
                + "by setting \(key) in \(layout.configFile)"
        )
    }
}
