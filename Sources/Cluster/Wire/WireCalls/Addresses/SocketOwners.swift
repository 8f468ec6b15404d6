import Basics
import ClusterFiles
import Posix
import Supervision

/// Finds out whose a socket of this machine is.
struct SocketOwners {
    enum Owner: Equatable {
        /// A process of the cluster in this directory.
        case cluster(String)
        /// The test, or a process that it has started.
        case test
        /// The name is nil for a process of another user.
        case program(name: String?)
    }

    private static let maxKnown = 1_024
    private static let maxAncestors = 32

    private let tester: Int32?
    /// By the inode of the socket. Finding its process means reading the descriptors of all processes.
    private var known: [UInt64: (pid: Int32?, owner: Owner)] = [:]

    init(tester: Int32? = nil) {
        self.tester = tester
    }

    mutating func owner(of inode: UInt64) -> Owner { look(for: inode).owner }

    /// Returns nil if no socket of this network has the name.
    ///
    /// - Parameter name: a canonical path, or an abstract name with its `@`.
    mutating func owner(ofUnixSocket name: String) -> Owner? {
        let last = name.split(separator: "/").last
        for socket in (try? NamedUnixSocket.all()) ?? [] where socket.name.split(separator: "/").last == last {
            let (pid, owner) = look(for: socket.inode)
            if socket.path(heldBy: pid ?? 0) == name { return owner }
        }
        return nil
    }

    private mutating func look(for inode: UInt64) -> (pid: Int32?, owner: Owner) {
        if let found = known[inode] { return found }
        // The youngest holder counts: whoever answers a program's call has a duplicate of its socket for a moment.
        // Only the process that answers the calls of pytest is younger than its program.
        let processes = ((try? ProcessStat.all()) ?? []).filter { $0.command != TestCalls.processName }
            .sorted(on: { ($0.startTicks, $0.pid) }, by: >)
        let holder = PortHolder.find(inode: inode, among: processes)
        let owner: Owner = holder.flatMap { self.owner(ofProcess: $0.pid) } ?? .program(name: holder?.command)
        if known.count == Self.maxKnown { known = [:] }
        known[inode] = (holder?.pid, owner)
        return (holder?.pid, owner)
    }

    /// Returns nil for a process that is neither of a cluster nor of the test.
    func owner(ofProcess pid: Int32) -> Owner? {
        var pid = pid
        for _ in 0..<Self.maxAncestors where pid > 0 {
            if pid == tester { return .test }
            if pid > 1, let directory = Self.cluster(of: pid) { return .cluster(directory) }
            pid = (try? ProcessStat.read(pid: pid))?.parent ?? 0
        }
        return nil
    }

    /// Returns the directory of the cluster that a process belongs to. A server that sets its process title overwrites
    /// its marker, so its folder counts, too.
    private static func cluster(of pid: Int32) -> String? {
        if let marked = ProcessMarker.cluster(of: pid) { return marked }
        let folder = (try? Directory.linkTarget("/proc/\(pid)/cwd")) ?? "/"
        let (parent, name) = File.split(folder)
        if Layout(directory: folder).runningDaemon == pid { return folder }
        if NodeName(text: name) != nil, Layout(directory: parent).hasRecord { return parent }
        // The wire process, which holds the published ports, outlives a killed daemon. So do the nodes.
        if (try? ProcessStart(of: pid))?.arguments.last == Layout.wireVerb, Layout(directory: folder).hasRecord {
            return folder
        }
        return File.ancestry(of: folder).first { place in
            (try? StateFile.load(Layout(directory: place)))?.nodes.contains { $0.process?.pid == pid } == true
        }
    }
}
