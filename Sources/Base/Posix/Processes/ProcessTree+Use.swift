import Basics
import CLinux
import Glibc

/// Finds out whether a program makes progress.
extension ProcessTree {
    /// Reading more threads each second would stall the caller.
    private static let maxSurveyedThreads = 2_000
    private static let maxClosedConnections = 32_768

    /// Returns the threads of these processes by their ids; none if there are too many.
    package static func threadUse(of pids: [Int32]) -> [Int32: ThreadUse] {
        // A process may exit meanwhile.
        let ids = pids.flatMap { (try? ProcessThread.all(of: $0)) ?? [] }.map(\.id)
        return ids.count > maxSurveyedThreads ? [:] : ids.reduce(into: [:]) { $0[$1] = ThreadUse(of: $1) }
    }

    /// Returns the bytes that these processes have written, minus 8 for each call. Runtimes wake their
    /// own threads with writes of that size, also in a program that hangs.
    package static func writtenBytes(of pids: [Int32]) -> Int {
        pids.reduce(0) { sum, pid in
            let fields = ThreadUse.fields("io", of: pid)
            func count(_ label: String) -> Int {
                fields.drop { $0 != label }.dropFirst().first.flatMap { Int($0) } ?? 0
            }
            return sum + count("wchar:") - 8 * count("syscw:")
        }
    }

    /// Returns the sockets by which these processes can talk to other programs, by inode. This is slow: the kernel scans
    /// every socket.
    package static func socketUse(of pids: [Int32]) throws(SystemCallError) -> [UInt64: SocketUse] {
        let inodes = Set(pids.flatMap(TCPSocket.inodes))
        var sockets = inodes.map { inode in
            var socket = linux_socket_use()
            socket.inode = inode
            return socket
        }
        let transports = [AF_INET, AF_INET6].flatMap { [($0, Int32(IPPROTO_TCP)), ($0, Int32(IPPROTO_UDP))] }
        for (family, transport) in transports + [(AF_UNIX, 0)] {
            do throws(SystemCallError) {
                _ = try systemCall("sock_diag", "sockets") {
                    linux_survey_sockets(family, transport, &sockets, inodes.count)
                }
            } catch let error where error.code == ENOENT && (family != AF_INET || transport == IPPROTO_UDP) {
                // Each of these is a module that a kernel may lack.
                continue
            }
        }
        // Runtimes wake their own threads through Unix sockets, and the caller knows what arrives at its own.
        let inner = inodes.union([getpid()].flatMap(TCPSocket.inodes))
        return sockets.filter { $0.protocol != 0 && !inner.contains($0.peer_inode) }
            .reduce(into: [:]) { $0[$1.inode] = SocketUse($1) }
    }

    /// Returns the local and remote port of each TCP connection in TIME_WAIT; nil if the query fails or finds too many.
    /// A short connection leaves no other trace. The kernel does not say which process owned it.
    package static func closedConnections() -> Set<SIMD2<UInt16>>? {
        var ports = [UInt16](repeating: 0, count: 2 * maxClosedConnections)
        var closed: Set<SIMD2<UInt16>> = []
        for family in [AF_INET, AF_INET6] {
            let count = Int(linux_closed_connections(family, &ports, maxClosedConnections))
            guard (0..<maxClosedConnections).contains(count) else { return nil }
            for index in 0..<count { closed.insert(SIMD2(ports[2 * index], ports[2 * index + 1])) }
        }
        return closed
    }

    /// Returns the process for which a chain of shells waits; the process itself if it is no such shell.
    package static func mainProcess(under pid: Int32) -> Int32 {
        let children = members(under: pid).filter { (try? ProcessStat.read(pid: $0))?.parent == pid }
        guard children.count == 1, ProcessActivity.of(pid: pid)?.isWaitingForChild == true else { return pid }
        return mainProcess(under: children[0])
    }

    /// Says what a program is doing, such as `it was stopped by a signal`; nil if it has exited.
    package static func activity(under pid: Int32) -> String? {
        let process = mainProcess(under: pid)
        guard let main = ProcessActivity.of(pid: process) else { return nil }
        let all = threads(under: process)
        guard main.state == "S", all.contains(where: { $0.description != main.description }) else { return "\(main)" }
        return all.first { $0.state != "S" }?.description ?? "in its main thread \(main)"
    }
}

extension SocketUse {
    fileprivate init(_ raw: linux_socket_use) {
        let waiting = Int(raw.waiting)
        switch Int(raw.protocol) {
        case IPPROTO_UDP: self.init(.datagrams(port: raw.port), waiting: waiting)
        case IPPROTO_TCP where raw.is_listener != 0: self.init(.listener(port: raw.port), waiting: waiting)
        case IPPROTO_TCP:
            self.init(.connection(toLocalPort: raw.local_peer_port), waiting: waiting, movedBytes: raw.moved_bytes)
        default: self.init(.unix)
        }
    }
}

extension ThreadUse {
    /// Reads a thread; nil if it has exited.
    package init?(of id: Int32) {
        guard let activity = ProcessActivity.of(pid: id) else { return nil }
        let times = Self.fields("schedstat", of: id).compactMap { Int64($0) }.map { Duration.nanoseconds($0) }
        self.init(Self.state(of: id, activity), runTime: times.first, queueTime: times.dropFirst().first ?? .zero)
    }

    private static func state(of id: Int32, _ activity: ProcessActivity) -> State {
        func waits(in functions: String...) -> Bool { functions.contains { activity.waitsIn?.contains($0) == true } }
        if activity.state == "R" { return .runnable }
        if activity.state == "T" { return .stopped }
        if activity.state != "S" || waits(in: "seccomp", "freezer", "get_signal") { return .held }
        if activity.isWaitingForEvents || waits(in: "wait_woken", "sk_wait_data") { return .awaitsNetwork }
        if activity.isWaitingForChild { return .awaitsChild }
        // The file has the number of the call and then its arguments. The fourth of futex(2) points to the timeout.
        return waits(in: "futex_") && fields("syscall", of: id).dropFirst(4).first == "0x0" ? .awaitsLock : .asleep
    }

    /// Returns nothing if the kernel lacks the file, or if we may not read it.
    fileprivate static func fields(_ file: String, of id: Int32) -> [Substring] {
        let bytes = (try? File.read("/proc/\(id)/\(file)", limitInBytes: 256)) ?? []
        return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace)
    }
}
