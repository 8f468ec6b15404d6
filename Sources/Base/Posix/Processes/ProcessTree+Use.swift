import Basics
import CLinux
import Glibc

/// Finds out whether a program makes progress.
extension ProcessTree {
    /// Reading more threads each second would stall the caller.
    private static let maxSurveyedThreads = 2_000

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

    /// Returns the TCP and UDP sockets of these processes by inode. This is slow: the kernel scans every socket.
    package static func socketUse(of pids: [Int32]) throws(SystemCallError) -> [UInt64: SocketUse] {
        var sockets = Set(pids.flatMap(TCPSocket.inodes)).map { inode in
            var socket = linux_socket_use()
            socket.inode = inode
            return socket
        }
        let count = sockets.count
        for family in [AF_INET, AF_INET6] {
            for transport in [Int32(IPPROTO_TCP), Int32(IPPROTO_UDP)] {
                do throws(SystemCallError) {
                    _ = try systemCall("sock_diag", "sockets") {
                        linux_survey_sockets(family, transport, &sockets, count)
                    }
                } catch let error where error.code == ENOENT && (family == AF_INET6 || transport == IPPROTO_UDP) {
                    // Each of these is a module that a kernel may lack.
                    continue
                }
            }
        }
        return sockets.filter { $0.protocol != 0 }.reduce(into: [:]) { $0[$1.inode] = SocketUse($1) }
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
        let tcp: Kind = raw.is_listener == 0 ? .connection : .listener(port: raw.port)
        self.init(
            raw.protocol == IPPROTO_TCP ? tcp : .datagrams(port: raw.port),
            waiting: Int(raw.waiting),
            movedBytes: tcp == .connection ? raw.moved_bytes : 0
        )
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
