import CLinux
import Glibc

/// Properties and settings of this process.
package enum CurrentProcess {
    package static var pid: Int32 { getpid() }

    /// The effective user id.
    package static var uid: UInt32 { geteuid() }

    /// Returns the environment. If a name occurs twice, the first value wins, as in `getenv`.
    package static func environment() -> [String: String] {
        var result: [String: String] = [:]
        guard var entry = linux_environment() else { return result }
        while let bytes = entry.pointee {
            entry += 1
            let text = String(cString: bytes)
            guard let mark = text.utf8.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let name = String(text[..<mark])
            if result[name] == nil { result[name] = String(text[text.utf8.index(after: mark)...]) }
        }
        return result
    }

    /// Removes a variable from the environment, and returns its value.
    package static func takeVariable(_ name: String) -> String? {
        defer { unsetenv(name) }
        return getenv(name).map { String(cString: $0) }
    }

    /// Returns a C string for the caller to free. A text that stands for one of this process's arguments or variables
    /// gets their bytes, because Swift has replaced those that are not UTF-8.
    static func duplicateOriginal(_ text: String) -> UnsafeMutablePointer<CChar>? {
        guard text.unicodeScalars.contains("\u{FFFD}") else { return strdup(text) }
        for var entry in [CommandLine.unsafeArgv, linux_environment()].compactMap(\.self) {
            while let bytes = entry.pointee {
                if String(cString: bytes) == text { return strdup(bytes) }
                entry += 1
            }
        }
        return strdup(text)
    }

    /// Lets processes that wait for this processor run first.
    package static func yieldProcessor() { sched_yield() }

    /// Returns the absolute path of the running executable.
    package static func executablePath() throws(SystemCallError) -> String {
        let path = try Directory.linkTarget("/proc/self/exe")
        // The kernel appends this once an upgrade has put another file in the executable's place (proc(5)).
        let mark = " (deleted)"
        return path.hasSuffix(mark) ? String(path.dropLast(mark.count)) : path
    }

    /// Returns a path that executes the running program, even after an upgrade has replaced its file. It is the usual
    /// path if possible, because `ps` shows it.
    package static func pathOfThisBuild() throws(SystemCallError) -> String {
        let path = try executablePath()
        return try Directory.linkTarget("/proc/self/exe") == path ? path : "/proc/self/exe"
    }

    /// Returns the absolute path of the working directory.
    ///
    /// - Throws: ENOENT if it has been deleted.
    package static func workingDirectory() throws(SystemCallError) -> String {
        guard let path = getcwd(nil, 0) else { throw SystemCallError("getcwd", ".") }
        defer { free(path) }
        return String(cString: path)
    }

    package static func changeWorkingDirectory(to path: String) throws(SystemCallError) {
        _ = try systemCall("chdir", path) { chdir(path) }
    }

    /// Changes the name that `ps` and `pgrep` show, of which 15 bytes count.
    package static func rename(_ name: String) throws(SystemCallError) {
        try File.open("/proc/self/comm", .updating).writeAll(Array(name.utf8))
    }

    /// Exits at once.
    package static func exit(_ code: Int32) -> Never {
        Glibc.exit(code)
    }

    /// Opens /dev/null in place of standard streams that the process was started without. Otherwise the next file or
    /// socket would get one of their numbers, and with it the output meant for them.
    ///
    /// Using such a stream throws EBADF. Call this before anything is opened.
    package static func reserveStandardStreams() {
        for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) == -1 {
            // open(2) returns the lowest free number, which is the missing one.
            _ = open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }

    /// Makes a write to a closed pipe or socket throw EPIPE instead of killing the process. Children start with the
    /// default.
    package static func ignoreBrokenPipes() {
        _ = signal(SIGPIPE, SIG_IGN)
    }

    /// Makes a write beyond the limit on file sizes (RLIMIT_FSIZE) throw EFBIG instead of killing the process.
    package static func ignoreFileSizeLimits() {
        _ = signal(SIGXFSZ, SIG_IGN)
    }
}

/// The limit on open descriptors (RLIMIT_NOFILE). The soft limit applies; a process may raise it up to the hard limit.
extension CurrentProcess {
    /// The soft limit at the start of this process.
    static let inheritedLimit = limit().rlim_cur

    /// The hard limit.
    package static var maxDescriptors: Int { Int(clamping: limit().rlim_max) }

    /// Raises the soft limit to the hard one. Children still start with the original limit, because programs that use
    /// select(2) break on descriptors above 1,023.
    package static func raiseDescriptorLimit() {
        // Reads the original limit before it changes.
        _ = inheritedLimit
        setLimit(limit().rlim_max)
    }

    private static func limit() -> rlimit {
        var limit = rlimit()
        // getrlimit fails only for an unknown resource.
        _ = getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        return limit
    }

    private static func setLimit(_ soft: rlim_t) {
        var limit = limit()
        limit.rlim_cur = min(soft, limit.rlim_max)
        // setrlimit cannot fail here, because any soft limit up to the hard one is allowed.
        _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    }
}

/// Freed memory that the allocator still holds.
package enum SpareMemory {
    /// Returns free memory to the system, wherever in the heap it is (malloc_trim(3)). By itself the allocator returns
    /// only the end of the heap.
    ///
    /// The pages of the executable stay. Unmapping them would save an idle daemon 1 to 6 MB, but delay its next restart
    /// of a node by up to 1 ms.
    package static func release() {
        malloc_trim(0)
    }
}

extension CurrentProcess {
    /// Forks. The parent exits with this code, and the child returns without a terminal or standard streams. The
    /// process must have only one thread.
    package static func continueInBackground(exitingWith code: Int32) throws(SystemCallError) {
        _ = try systemCall("fork", "this process") { linux_continue_in_background(code) }
    }

    /// Runs a function in a fork that outlives this process, and that has no terminal, no standard streams and only one
    /// of its descriptors. The process must have only one thread.
    package static func detach(keeping descriptor: Int32, _ body: () -> Void) throws(SystemCallError) {
        let child = try systemCall("fork", "this process") { linux_fork(0, 0) }
        if child != 0 { return _ = waitpid(child, nil, 0) }
        linux_close_others(descriptor)
        if chdir("/") == 0, linux_continue_in_background(0) == 0 { body() }
        _exit(0)
    }
}
