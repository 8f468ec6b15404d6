import Basics

/// Finds out whether a program can make progress.
extension ProcessTree {
    /// Returns whether no thread of these processes can go on: each is stopped by a signal, or waits for another.
    package static func isStuck(_ pids: [Int32]) -> Bool {
        let states = threadStates(of: pids).lazy.filter { $0 != .awaitsChild }
        return states.allSatisfy { $0 == .stopped || $0 == .awaitsLock } && !states.isEmpty
    }

    /// Returns the states of all threads of these processes. Each is read only when it is needed.
    package static func threadStates(of pids: [Int32]) -> some Collection<ThreadState> {
        // A process may exit meanwhile.
        pids.flatMap { (try? ProcessThread.all(of: $0)) ?? [] }.lazy.map { ThreadState(of: $0.id) ?? .asleep }
    }

    /// Returns whether datagrams wait in a socket of these processes. This is slow: the kernel lists every UDP socket.
    package static func hasUnreadDatagrams(_ pids: [Int32]) -> Bool {
        let inodes = Set(pids.flatMap(TCPSocket.inodes))
        return ["udp", "udp6"].contains { table in
            // A machine may lack IPv6.
            let bytes = (try? File.read("/proc/net/\(table)", limitInBytes: 16 << 20)) ?? []
            return String(decoding: bytes, as: UTF8.self).split(separator: "\n").contains { line in
                // The fifth field has the bytes to send and to read, the tenth the inode (proc_net(5)).
                let fields = line.split(separator: " ")
                return fields.count > 9 && !fields[4].hasSuffix(":00000000")
                    && UInt64(fields[9]).map(inodes.contains) == true
            }
        }
    }

    /// Returns the process for which a chain of shells waits; the process itself if it is no such shell.
    package static func mainProcess(under pid: Int32) -> Int32 { awaitedChild(of: pid).map(mainProcess) ?? pid }

    /// Returns the first process in a chain of shells that handles a signal, or else the last process of the chain.
    ///
    /// A shell that only waits for a server would die of a signal that it does not trap.
    package static func receiver(of signal: Signal, under pid: Int32) throws(SystemCallError) -> Int32 {
        if try ProcessStat.read(pid: pid)?.catches(signal) == true { return pid }
        guard let child = awaitedChild(of: pid) else { return pid }
        return try receiver(of: signal, under: child)
    }

    /// Returns the only child of a process that is waiting for it to exit.
    private static func awaitedChild(of pid: Int32) -> Int32? {
        let children = members(under: pid).filter { (try? ProcessStat.read(pid: $0))?.parent == pid }
        return children.count == 1 && ProcessActivity.of(pid: pid)?.isWaitingForChild == true ? children[0] : nil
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
