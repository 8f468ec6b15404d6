import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// Decides whether a copy may reach a socket of the machine: a database, yes; a node of another cluster, never.
struct MachineServices {
    struct Access {
        let isAllowed: Bool
        /// Whether a process of the copy itself has the socket.
        var isInCopy = false
        /// What the user has to know about it.
        var remark: String?
    }

    private static let maxKnown = 1_024
    private static let maxAncestors = 16
    /// The lowest port that Linux gives to clients. A datagram to such a port answers a client, so it gets no remark.
    static let firstEphemeralPort: UInt16 = 32_768

    /// By the inode of the socket. Finding its process means reading the descriptors of all processes.
    private var known: [UInt64: Access] = [:]

    mutating func access(
        to address: SocketAddress,
        _ transport: IPProtocol,
        from loopback: Loopback
    ) -> Access {
        if let copy = loopback.copy, let spared = copy.spared {
            // A test keeps the machine's ports, except those of the copy. Their node may be down just now.
            if copy.ports.actual(of: address.port ?? 0) != nil { return Access(isAllowed: false) }
            if !Layout(directory: spared).hasRecord { return Access(isAllowed: true) }
        }
        guard let inode = try? TCPSocket.inode(serving: address, transport) else {
            return Access(isAllowed: loopback.copy == nil || loopback.copy?.spared != nil)
        }
        if let access = known[inode] { return access }
        // The youngest holder counts: whoever answers a program's call has a duplicate of its socket for a moment.
        let processes = ((try? ProcessStat.all()) ?? []).sorted(on: { ($0.startTicks, $0.pid) }, by: >)
        let access = Self.classify(
            PortHolder.find(inode: inode, among: processes),
            at: address,
            transport,
            from: loopback
        )
        if known.count == Self.maxKnown { known = [:] }
        known[inode] = access
        return access
    }

    /// Returns the directory of the cluster that a process belongs to. A server that sets its process title overwrites
    /// its marker, so its folder and its ancestors count, too.
    private static func cluster(of pid: Int32) -> String? {
        var pid = pid
        for _ in 0..<maxAncestors where pid > 1 {
            if let marked = ProcessMarker.cluster(of: pid) { return marked }
            let folder = (try? Directory.linkTarget("/proc/\(pid)/cwd")) ?? "/"
            let (parent, name) = File.split(folder)
            if Layout(directory: folder).runningDaemon == pid { return folder }
            if NodeName.number(ofName: name) != nil, Layout(directory: parent).hasRecord { return parent }
            // The wire process, which holds the published ports, outlives a killed daemon. So do the nodes.
            if (try? ProcessStart(of: pid))?.arguments.last == Layout.wireVerb, Layout(directory: folder).hasRecord {
                return folder
            }
            let owner = File.ancestry(of: folder).first { place in
                (try? StateFile.load(Layout(directory: place)))?.nodes.contains { $0.process?.pid == pid } == true
            }
            if let owner { return owner }
            pid = (try? ProcessStat.read(pid: pid))?.parent ?? 0
        }
        return nil
    }

    /// - Parameter holder: nil for a process of another user.
    private static func classify(
        _ holder: PortHolder?,
        at address: SocketAddress,
        _ transport: IPProtocol,
        from loopback: Loopback
    ) -> Access {
        let cluster = holder.flatMap { Self.cluster(of: $0.pid) }
        if cluster == loopback.confinedTo { return Access(isAllowed: true, isInCopy: true) }
        if address.port == NameService.port { return Access(isAllowed: true) }
        let port = "\(transport.rawValue.uppercased()) port \(address.port ?? 0)"
        if let spared = loopback.copy?.spared {
            let remark = "a connection to \(port) was refused, because that port belongs to your own cluster"
            return cluster == spared ? Access(isAllowed: false, remark: remark) : Access(isAllowed: true)
        }
        guard let cluster else {
            if transport == .udp, address.port ?? 0 >= firstEphemeralPort { return Access(isAllowed: true) }
            let name = holder.map { ReadableText.harmless($0.command) } ?? "a process of another user"
            let remark =
                "the nodes talk to a server outside the temporary cluster (\(name), on \(port)). "
                + "Any changes that the nodes make on that server remain after the temporary cluster is deleted"
            return Access(isAllowed: true, remark: remark)
        }
        let remark =
            "the temporary nodes were not allowed to reach \(port), "
            + "because it belongs to the running cluster in \(cluster)"
        return Access(isAllowed: false, remark: remark)
    }
}
