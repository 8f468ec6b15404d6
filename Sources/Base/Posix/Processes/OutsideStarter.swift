import Basics
import CLinux
import Glibc

/// Starts a program again outside the filter on its calls.
///
/// The kernel lets only one process answer a program's calls (EBUSY in seccomp(2)). So a `supervisor` that an intercepted
/// test starts could not intercept its own nodes. It has itself started anew instead, and stands in for that process:
///
///     stand-in     inside the filter; sends its descriptors, forwards signals, and exits as the program does
///     starter      outside the filter; forks a parent for each stand-in
///       parent     passes the signals and the exit status on, and kills the program if the stand-in is killed
///         program  has the stand-in's arguments, variables, descriptors, folder, limits and process group
///
/// Each packet is a row of numbers.
package final class OutsideStarter {
    /// The variable that tells the processes inside the filter the starter's name.
    package static let variable = "SUPERVISOR_INTERCEPTOR"

    /// Stands for the working directory among the numbers of descriptors. It comes last.
    private static let folderNumber: Int64 = -1
    /// What parent and stand-in must have in common, as links in /proc. A sandbox within the test stays one.
    private static let surroundings = ["ns/mnt", "ns/net", "ns/pid", "ns/user", "root"]
    private static let standardSignals: ClosedRange<Int32> = 1...31

    private var listener: LocalService?

    package init(at name: String) throws(SystemCallError) {
        listener = try LocalService(listeningAt: name)
    }

    /// Starts the starter as a child that ends with this process, and returns its id.
    @discardableResult
    package func fork() throws(SystemCallError) -> Int32 {
        guard let listener = listener.take() else { preconditionFailure("a starter is forked only once") }
        let child = try systemCall("fork", "the starter") { linux_fork(SIGKILL, 0) }
        if child != 0 { return child }
        linux_close_others(listener.socket.rawValue)
        GuardedCommand.block(Array(Self.standardSignals))
        _ = signal(SIGCHLD, SIG_IGN)
        // After any error the connection is closed, and the stand-in runs the program itself.
        while (try? Readable.wait(for: [listener.socket.rawValue], until: .distantFuture)) == true {
            guard let standIn = try? listener.accept(), linux_fork(0, 0) == 0 else { continue }
            linux_close_others(standIn.socket.rawValue)
            try? Self.beParent(for: standIn)
            _exit(0)
        }
        _exit(1)
    }

    /// Leaves the name to the starter that a fork of this process has started.
    func close() { listener = nil }

    // MARK: The stand-in

    /// Has this program started anew by the starter, and exits as that process does. Returns if there is no starter, or
    /// if it declines.
    package static func standInIfIntercepted() {
        guard let name = CurrentProcess.takeVariable(variable) else { return }
        var before = sigset_t()
        pthread_sigmask(SIG_BLOCK, nil, &before)
        // After an error no program has been started, and this process does the work itself.
        try? standIn(at: name)
        pthread_sigmask(SIG_SETMASK, &before, nil)
    }

    private static func standIn(at name: String) throws(SystemCallError) {
        let parent = try LocalService(connectingTo: name)
        try describeThisProcess(to: parent)
        let signals = try FileDescriptor.receiving((GuardedCommand.forwarded + [SIGWINCH]).map(Signal.init))
        guard let sharesGroup = try parent.receiveNumbers()?.numbers.first else { return }
        let status = (try? awaitExit(from: parent, forwarding: signals, sharesGroup: sharesGroup != 0)) ?? SIGKILL
        if status & 0x7F != 0 { SignalReceiver.obey(Signal(rawValue: status & 0x7F)) }
        _exit(status >> 8 & 0xFF)
    }

    /// Returns the program's status, as from wait(2); nil if its parent was killed, and the program with it.
    private static func awaitExit(
        from parent: borrowing LocalService,
        forwarding signals: borrowing FileDescriptor,
        sharesGroup: Bool
    ) throws(SystemCallError) -> Int32? {
        let source = signals.rawValue
        while try Readable.which(of: [parent.socket.rawValue, source], until: .distantFuture) == [source] {
            var info = signalfd_siginfo()
            guard read(source, &info, MemoryLayout.size(ofValue: info)) > 0 else { continue }
            // The terminal sends the signals of its keys to the whole group.
            if sharesGroup, Int(info.ssi_code) == Int(SI_KERNEL) { continue }
            // If the program has exited meanwhile, the next round finds its status.
            try? parent.send(numbers: [Int64(info.ssi_signo)])
        }
        return try parent.receiveNumbers()?.numbers.first.map { Int32($0) }
    }

    private static func describeThisProcess(to parent: borrowing LocalService) throws(SystemCallError) {
        for number in try Directory.list("/proc/self/fd").compactMap({ Int32($0) }) where fcntl(number, F_GETFD) == 0 {
            try parent.send(numbers: [Int64(number)], with: [number])
        }
        let folder = try File.open(".", .folder)
        let mask = umask(0)
        umask(mask)
        let ignored = standardSignals.filter { SignalReceiver.isIgnored(Signal(rawValue: $0)) }.map(Int64.init)
        try parent.send(numbers: [folderNumber, Int64(mask)] + ignored, with: [folder.rawValue])
    }

    // MARK: The parent

    private static func beParent(for standIn: borrowing LocalService) throws(SystemCallError) {
        let pid = try standIn.socket.peerCredentials().pid
        for link in surroundings {
            let own = try? Directory.linkTarget("/proc/self/\(link)")
            guard own == (try? Directory.linkTarget("/proc/\(pid)/\(link)")) else { return }
        }
        linux_copy_limits(pid)
        let program = try Program(of: pid, from: standIn)
        _ = signal(SIGCHLD, SIG_DFL)
        let exits = try FileDescriptor.receiving([Signal(rawValue: SIGCHLD)])
        let group = getsid(pid) == getsid(0) ? getpgid(pid) : nil
        let child = try systemCall("fork", "the program") { linux_fork(SIGKILL, 0) }
        if child == 0 { program.execute(inGroup: group) }
        // The reader of a pipe waits until all processes have closed it.
        for descriptor in program.descriptors.values { Glibc.close(descriptor) }
        try standIn.send(numbers: [group == nil ? 0 : 1])
        var status: Int32 = 0
        while waitpid(child, &status, WNOHANG) == 0 {
            let ready = try Readable.which(of: [exits.rawValue, standIn.socket.rawValue], until: .distantFuture)
            var info = signalfd_siginfo()
            _ = read(exits.rawValue, &info, MemoryLayout.size(ofValue: info))
            guard ready.contains(standIn.socket.rawValue) else { continue }
            // The kernel kills the program when this process exits.
            guard let number = try standIn.receiveNumbers()?.numbers.first else { return }
            kill(child, Int32(number))
        }
        try standIn.send(numbers: [Int64(status)])
    }

    /// What the program gets from its stand-in.
    private struct Program {
        /// More than execve(2) takes.
        private static let maxTextBytes = 8 << 20

        let executable: String
        /// As in /proc: each ends with a zero byte.
        let arguments: [UInt8]
        let variables: [UInt8]
        /// By the number that the program gets.
        var descriptors: [Int32: Int32] = [:]
        var ignoredSignals: [Int32] = []

        /// Also moves this process into the stand-in's folder, and takes its umask.
        init(of pid: Int32, from standIn: borrowing LocalService) throws(SystemCallError) {
            executable = try Directory.linkTarget("/proc/\(pid)/exe")
            arguments = try File.read("/proc/\(pid)/cmdline", limitInBytes: Self.maxTextBytes)
            variables = try File.read("/proc/\(pid)/environ", limitInBytes: Self.maxTextBytes)
            while case (let numbers, let descriptor?)? = try standIn.receiveNumbers(), let number = numbers.first {
                guard number == folderNumber else {
                    descriptors[Int32(number)] = descriptor
                    continue
                }
                _ = try systemCall("chdir", "the folder of process \(pid)") { fchdir(descriptor) }
                umask(mode_t(numbers[1]))
                ignoredSignals = numbers.dropFirst(2).map { Int32($0) }
                return
            }
            throw SystemCallError("recvmsg", "process \(pid)", code: ECONNRESET)
        }

        /// - Parameter group: nil for a session of its own.
        func execute(inGroup group: Int32?) -> Never {
            if group.map({ setpgid(0, $0) }) != 0 { setsid() }
            // The sources move above all targets first, so that no target overwrites a source.
            let free = (descriptors.keys.max() ?? 0) + 1
            for (target, source) in descriptors.mapValues({ fcntl($0, F_DUPFD_CLOEXEC, free) }) { dup2(source, target) }
            for number in standardSignals { _ = signal(number, ignoredSignals.contains(number) ? SIG_IGN : SIG_DFL) }
            GuardedCommand.block([])
            let outside = Self.strings(in: variables).filter { strncmp($0, "\(variable)=", variable.count + 1) != 0 }
            execve(executable, Self.strings(in: arguments).map(\.self) + [nil], outside.map(\.self) + [nil])
            perror(executable)
            _exit(126)
        }

        private static func strings(in bytes: [UInt8]) -> [UnsafeMutablePointer<CChar>] {
            bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast().compactMap { text in
                strdup(text.map(CChar.init(truncatingIfNeeded:)) + [0])
            }
        }
    }
}

extension LocalService {
    fileprivate func send(numbers: [Int64], with descriptors: [Int32] = []) throws(SystemCallError) {
        try send(numbers.withUnsafeBytes(Array.init), with: descriptors)
    }

    fileprivate func receiveNumbers() throws(SystemCallError) -> (numbers: [Int64], descriptor: Int32?)? {
        guard let (packet, descriptor) = try receive() else { return nil }
        return (packet.withUnsafeBytes { Array($0.bindMemory(to: Int64.self)) }, descriptor)
    }
}
