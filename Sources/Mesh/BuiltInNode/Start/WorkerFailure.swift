import Posix

/// Why a worker cannot start or continue. Each case has its own exit code.
enum WorkerFailure: Error, CustomStringConvertible {
    /// `--check` has found no healthy node, or `--ready` no ready one.
    case unhealthy(String)
    /// The command line is wrong.
    case usage(String)
    /// `.env`, the environment or `known-peers.json` has an invalid value.
    case settings(String)
    /// The folder, or a file in it, cannot be read or written.
    case folder(String)
    /// `transactions.json` has damage that a crash does not explain.
    case pool(String)
    /// The node cannot listen on its port.
    case port(String)
    /// A system call failed that fails only when the system is out of resources.
    case system(String)

    var exitCode: Int32 {
        switch self {
        case .unhealthy: 1
        case .usage: 2
        case .settings: 10
        case .folder: 11
        case .pool: 12
        case .port: 13
        case .system: 14
        }
    }

    var description: String {
        switch self {
        case .unhealthy(let text), .usage(let text), .settings(let text), .folder(let text), .pool(let text),
            .port(let text),
            .system(let text):
            text
        }
    }
}

extension WorkerFailure {
    /// Evaluates an expression that accesses the node's folder, and throws a failing system call as ``folder(_:)``.
    static func accessingFolder<Result: ~Copyable>(
        _ body: @autoclosure () throws(SystemCallError) -> Result
    ) throws(WorkerFailure) -> Result {
        do {
            return try body()
        } catch {
            throw .folder("\(error)")
        }
    }

    /// Evaluates an expression that fails only when the system is out of resources, and throws that as ``system(_:)``.
    static func callingSystem<Result: ~Copyable>(
        _ body: @autoclosure () throws(SystemCallError) -> Result
    ) throws(WorkerFailure) -> Result {
        do {
            return try body()
        } catch {
            throw .system("\(error)")
        }
    }
}
