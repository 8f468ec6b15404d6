import CLinux
import Glibc

/// Describes a process to start. It inherits nothing else: signals have their defaults and are unblocked, all
/// descriptors not named here are closed, and the limit on descriptors is the one that this process was started with.
package struct SpawnRequest: Sendable {
    /// A path, or a name that is looked up in the PATH of ``environment``; relative to ``workingDirectory``.
    package var command: String

    /// The arguments, without the program's name.
    package var arguments: [String]

    /// The whole environment: nothing is inherited from the parent.
    package var environment: [String: String]

    /// The folder to run in, relative to the parent's.
    package var workingDirectory: String

    /// Whether standard input is a pipe that never ends, to which others write at `/proc/PID/fd/0`; else /dev/null.
    package var takesInput: Bool

    /// A descriptor that the caller keeps, as standard input in place of those two.
    package var input: Int32?

    package var output: Output

    package var standing: Standing

    /// Descriptors that the child gets as 3, 4, 5 …. They must stay open until it is started.
    package var inherited: [Int32]

    /// Keeps the child and its descendants from writing to some paths.
    package var barrier: WriteBarrier?

    /// Whether the kernel kills the child, but not its descendants, when the thread that starts it exits.
    package var endsWithParent = false

    /// Whether an executable file without a `#!` line is run by /bin/sh, as by a shell or execvp(3).
    package var runsPlainScripts = false

    /// Where standard output and standard error go.
    package enum Output: Hashable, Sendable {
        case discard
        /// Appends both to a file, which is created with mode 0644 if missing. The path is relative to the parent's
        /// folder.
        case append(toFile: String)
        /// Writes to descriptors that the caller keeps.
        case descriptors(output: Int32, error: Int32)
    }

    /// The process group and session of the child.
    package enum Standing: Hashable, Sendable {
        /// Leads a process group of its own, which can be signalled as a whole.
        case groupLeader
        /// Leads a session of its own, without a terminal, and so a process group.
        case sessionLeader
        /// Stays in the caller's group, and gets the signals of the terminal.
        case member
    }

    package init(
        command: String,
        arguments: [String] = [],
        environment: [String: String] = [:],
        workingDirectory: String = ".",
        takesInput: Bool = false,
        output: Output = .discard,
        standing: Standing = .groupLeader,
        inherited: [Int32] = []
    ) {
        self.command = command
        self.arguments = arguments
        self.environment = environment
        self.workingDirectory = workingDirectory
        self.takesInput = takesInput
        self.output = output
        self.standing = standing
        self.inherited = inherited
    }
}

extension SpawnRequest {
    /// Starts the process, and returns when the new program runs.
    package func spawn() throws(SpawnError) -> ProcessHandle {
        try spawn(intercepting: []) { _, _ in }
    }

    /// Starts the process, and suspends some kinds of call in it and its descendants until they are answered.
    ///
    /// - Parameter take: called once with the process's id and its calls, unless there are no kinds.
    /// - Throws: ``SpawnError/system(_:)`` with the call `seccomp` or `prctl` if the system does not allow that.
    package func spawn(
        intercepting kinds: [InterceptedCall.Kind],
        _ take: (Int32, consuming InterceptedCalls) -> Void
    ) throws(SpawnError) -> ProcessHandle {
        let started = try start(intercepting: kinds.mask)
        if let calls = started.calls { take(started.process.pid, calls) }
        return started.process
    }

    /// Starts the process, and sends its output into a pipe.
    ///
    /// - Parameters:
    ///   - start: starts the request that writes into the pipe.
    ///   - includingErrors: false to leave standard error at the descriptor that ``output`` names.
    ///   - take: called once with the end of the pipe to read from. Reading does not block.
    package func spawn(
        with start: (SpawnRequest) throws(SpawnError) -> ProcessHandle = SpawnRequest.plainly,
        includingErrors: Bool = true,
        readingOutput take: (consuming FileDescriptor) -> Void
    ) throws(SpawnError) -> ProcessHandle {
        let pipe: Pipe
        do {
            pipe = try Pipe(nonblocking: .reader)
        } catch {
            throw .system(error)
        }
        var request = self
        let errors = if !includingErrors, case .descriptors(_, let own) = output { own } else { pipe.writer.rawValue }
        request.output = .descriptors(output: pipe.writer.rawValue, error: errors)
        let process = try start(request)
        take(pipe.reader)
        return process
    }

    /// Starts a request without intercepting its calls.
    package static func plainly(_ request: SpawnRequest) throws(SpawnError) -> ProcessHandle { try request.spawn() }

    /// Runs the program in place of this process, with its descriptors, its group and its terminal. Returns only if that fails.
    package func replaceCurrentProcess() -> SpawnError {
        do throws(SpawnError) {
            try checkTexts()
            let folder = try absoluteWorkingDirectory()
            let executable = try ExecutableSearch(workingDirectory: folder, environment: environment).find(command)
            guard chdir(folder) == 0 else { return .system(SystemCallError("chdir", folder)) }
            let code = withCStrings([command] + arguments, CurrentProcess.duplicateOriginal) { arguments in
                withCStrings(variables, CurrentProcess.duplicateOriginal) { variables in
                    execve(executable, arguments, variables)
                    return errno
                }
            }
            if code == ENOEXEC, let shell = shell(for: executable) { return shell.replaceCurrentProcess() }
            return SpawnError(SystemCallError("execve", executable, code: code), starting: executable)
        } catch {
            return error
        }
    }

    /// Throws if the command is missing or may not be executed.
    package func checkExecutable() throws(SpawnError) {
        _ = try ExecutableSearch(workingDirectory: absoluteWorkingDirectory(), environment: environment).find(command)
    }

    /// Returns the request that runs a file which the kernel has refused; nil without ``runsPlainScripts``.
    private func shell(for script: String) -> SpawnRequest? {
        guard runsPlainScripts else { return nil }
        var shell = self
        shell.command = "/bin/sh"
        shell.arguments = [script] + arguments
        shell.runsPlainScripts = false
        return shell
    }

    private var variables: [String] { environment.map { "\($0.key)=\($0.value)" }.sorted() }

    private struct StartedProcess: ~Copyable {
        let process: ProcessHandle
        /// Nil if no calls are intercepted.
        let calls: InterceptedCalls?
    }

    private func start(intercepting: UInt32) throws(SpawnError) -> StartedProcess {
        try checkTexts()
        let folder = try absoluteWorkingDirectory()
        let executable = try ExecutableSearch(workingDirectory: folder, environment: environment).find(command)
        do {
            return try start(executable, in: folder, intercepting: intercepting)
        } catch {
            if error.code == ENOEXEC, let shell = shell(for: executable) {
                return try shell.start(intercepting: intercepting)
            }
            throw SpawnError(error, starting: executable)
        }
    }

    private func start(
        _ executable: String,
        in folder: String,
        intercepting: UInt32
    ) throws(SystemCallError) -> StartedProcess {
        let input = try openInput()
        let file = try openOutput()
        let outputs =
            if case .descriptors(let output, let error) = output { [output, error] } else {
                [file.rawValue, file.rawValue]
            }
        let descriptors = [self.input ?? input.rawValue] + outputs + inherited
        var spawned = linux_spawned()
        var step: UnsafePointer<CChar>?
        let code = withCStrings([command] + arguments) { arguments in
            withCStrings(variables) { variables in
                executable.withCString { executable in
                    folder.withCString { folder in
                        descriptors.withUnsafeBufferPointer { descriptors in
                            var wanted = linux_spawn(
                                executable: executable,
                                arguments: arguments,
                                environment: variables,
                                directory: folder,
                                descriptors: descriptors.baseAddress,
                                descriptor_count: Int32(descriptors.count),
                                standing: standing.number,
                                open_files: CurrentProcess.inheritedLimit,
                                intercepts: intercepting,
                                barrier: barrier?.descriptors ?? WriteBarrier.noDescriptors,
                                ends_with_parent: endsWithParent ? 1 : 0
                            )
                            return linux_spawn(&wanted, &spawned, &step)
                        }
                    }
                }
            }
        }
        _ = consume input
        _ = consume file
        if code != 0 { throw SystemCallError(step.map { String(cString: $0) } ?? "clone", executable, code: code) }
        return StartedProcess(
            process: ProcessHandle(pid: spawned.pid, descriptor: FileDescriptor(owning: spawned.process)),
            calls: spawned.intercepted < 0 ? nil : InterceptedCalls(FileDescriptor(owning: spawned.intercepted))
        )
    }

    private func openInput() throws(SystemCallError) -> FileDescriptor {
        guard takesInput else { return try File.open("/dev/null", .updating) }
        var ends: [Int32] = [-1, -1]
        _ = try systemCall("pipe", command) { pipe(&ends) }
        defer { for end in ends { close(end) } }
        // Open the pipe for reading and writing. The child then counts as a writer, so it never reads the end of the
        // file, even after this process has exited.
        return try File.open("/proc/self/fd/\(ends[0])", .reopening)
    }

    /// Opens the file for the child's output, or /dev/null.
    private func openOutput() throws(SystemCallError) -> FileDescriptor {
        if case .append(let path) = output { return try File.open(path, .appending) }
        return try File.open("/dev/null", .updating)
    }

    private func checkTexts() throws(SpawnError) {
        for text in [command] + arguments where text.utf8.contains(0) { throw .invalidText(text) }
        for (name, value) in environment {
            let isValid = !name.isEmpty && !name.utf8.contains(UInt8(ascii: "="))
            if !isValid || name.utf8.contains(0) || value.utf8.contains(0) { throw .invalidText("\(name)=\(value)") }
        }
    }

    /// Returns an absolute path, because the executable is looked up from this folder and started from the child's.
    private func absoluteWorkingDirectory() throws(SpawnError) -> String {
        do throws(SystemCallError) {
            let folder = try Directory.canonicalPath(workingDirectory)
            guard try FileInfo(at: folder).kind == .folder else {
                throw SystemCallError("chdir", workingDirectory, code: ENOTDIR)
            }
            _ = try systemCall("chdir", folder) { access(folder, X_OK) }
            return folder
        } catch let error where error.code == ENOENT || error.code == ENOTDIR {
            throw .workingDirectoryMissing(path: workingDirectory)
        } catch {
            throw .system(error)
        }
    }
}

extension SpawnRequest.Standing {
    fileprivate var number: linux_standing {
        switch self {
        case .member: LINUX_MEMBER
        case .groupLeader: LINUX_GROUP_LEADER
        case .sessionLeader: LINUX_SESSION_LEADER
        }
    }
}

/// Lends texts as the NULL-terminated array of C strings that exec takes.
func withCStrings<Result>(
    _ texts: [String],
    _ duplicate: (String) -> UnsafeMutablePointer<CChar>? = { strdup($0) },
    _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Result
) -> Result {
    var pointers = texts.map(duplicate) + [nil]
    defer { pointers.forEach { free($0) } }
    return pointers.withUnsafeMutableBufferPointer { buffer in
        guard let start = buffer.baseAddress else { preconditionFailure("the array has its final NULL at least") }
        return body(start)
    }
}

/// Why a process could not be started.
package enum SpawnError: Error, Equatable, Sendable {
    /// The folder to run in is missing, or is no folder.
    case workingDirectoryMissing(path: String)
    /// There is no such file; `searched` is the PATH, or nil if the command was a path.
    case commandNotFound(command: String, searched: String?)
    /// The file is a folder, has no execute permission, or is not in an executable format.
    case notExecutable(path: String)
    /// The interpreter that a script's first line or a program's header names does not exist.
    case interpreterMissing(path: String)
    /// An argument or variable holds a zero byte, or a variable's name is empty or has a `=`.
    case invalidText(String)
    /// Another system call failed.
    case system(SystemCallError)

    /// The exit code of a shell for this error (POSIX, "2.8.2 Exit Status for Commands").
    package var exitCode: Int32 { if case .commandNotFound = self { 127 } else { 126 } }

    fileprivate init(_ error: SystemCallError, starting executable: String) {
        self =
            switch (error.call, error.code) {
            case ("execve", ENOENT): .interpreterMissing(path: executable)
            case ("execve", ENOEXEC), ("execve", EACCES): .notExecutable(path: executable)
            default: .system(error)
            }
    }
}

extension SpawnError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .workingDirectoryMissing(let path): "cannot run in \(path): there is no such folder"
        case .commandNotFound(let command, nil): "\(command): there is no such file"
        case .commandNotFound(let command, let path?): "\(command): command not found in PATH (\(path))"
        case .notExecutable(let path): "\(path): not an executable file"
        case .interpreterMissing(let path):
            "\(path): this file names an interpreter that does not exist, or has CRLF line endings instead of LF"
        case .invalidText(let text): "\(text.debugDescription) cannot be an argument or a variable of a process"
        case .system(let error): error.description
        }
    }
}

/// Finds the file of a command, as a shell in the child's folder and with the child's PATH would.
struct ExecutableSearch {
    /// The PATH if the environment has none.
    static let usualPath = "/usr/local/bin:/usr/bin:/bin"

    let workingDirectory: String
    let searchPath: String

    init(workingDirectory: String, environment: [String: String]) {
        self.workingDirectory = workingDirectory
        searchPath = environment["PATH"] ?? Self.usualPath
    }

    /// Returns the path of the executable, relative to the parent's folder.
    func find(_ command: String) throws(SpawnError) -> String {
        if command.contains("/") { return try check(path: resolve(command), command) }
        if command.isEmpty { throw .commandNotFound(command: command, searched: searchPath) }
        var unfit: String?
        for folder in searchPath.split(separator: ":", omittingEmptySubsequences: false) {
            // An empty entry means the working directory: POSIX, "8.3 Other Environment Variables".
            let candidate = resolve(folder.isEmpty ? command : "\(folder)/\(command)")
            switch kind(of: candidate) {
            case .executable: return candidate
            case .unfit: unfit = unfit ?? candidate
            case .missing: continue
            }
        }
        if let unfit { throw .notExecutable(path: unfit) }
        throw .commandNotFound(command: command, searched: searchPath)
    }

    private enum Kind { case executable, unfit, missing }

    private func check(path: String, _ command: String) throws(SpawnError) -> String {
        switch kind(of: path) {
        case .executable: return path
        case .unfit: throw .notExecutable(path: path)
        case .missing: throw .commandNotFound(command: command, searched: nil)
        }
    }

    private func resolve(_ path: String) -> String {
        path.hasPrefix("/") ? path : "\(workingDirectory)/\(path)"
    }

    private func kind(of path: String) -> Kind {
        do {
            guard let info = try FileInfo.ifExists(at: path, followingLinks: true) else { return .missing }
            return info.kind == .regular && access(path, X_OK) == 0 ? .executable : .unfit
        } catch {
            // A file that this process may not inspect cannot be run either.
            return .unfit
        }
    }
}
