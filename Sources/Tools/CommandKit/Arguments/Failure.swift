import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// The exit codes of the command.
package enum ExitCode: Int32, CaseIterable, Sendable {
    case done = 0
    case failed = 1
    case usage = 2
    case noCluster = 3
    case configuration = 4
    case timedOut = 5
    case someOnly = 6
    case unknown = 7
    /// What a shell reports for a program that SIGINT has ended.
    case interrupted = 130

    /// The explanation in the help text.
    package var meaning: String {
        switch self {
        case .done: "done"
        case .failed: "failed"
        case .usage: "wrong usage"
        case .noCluster: "no cluster is running here"
        case .configuration: "cluster.yaml or a template has an error"
        case .timedOut: "timed out"
        case .someOnly: "succeeded for only some of the nodes"
        case .unknown: "a hunt or a test could not tell whether the program is correct"
        case .interrupted: "interrupted"
        }
    }
}

/// Why a command failed, and what to type next.
///
/// The wording may change in any release, so callers should test ``kind`` or ``exitCode``, never the text.
package struct Failure: Error, Sendable {
    /// The failures that some caller has to recognise. A failure keeps its kind when its texts or its exit code change.
    package enum Kind: Equatable, Sendable {
        /// The command has printed why it fails as its result.
        case silent
        /// The directory has neither a daemon nor kept nodes.
        case noCluster(directory: String)
        /// The daemon was killed and has left its socket behind.
        case daemonGone
        /// The daemon is running, but has closed the connection: it has too many clients, or this one reads too slowly.
        case disconnected
        /// The daemon or the nodes have another ``Version/compatibility``.
        case incompatibleCluster
        /// The daemon has refused a request, and has given this reason.
        case refused(APIError.Reason)
        /// No node has accepted the bench as a peer.
        case notJoined
        case other
    }

    package private(set) var kind: Kind
    package private(set) var exitCode: ExitCode
    /// What went wrong, and where; may have several lines.
    package private(set) var message: Sentence
    /// What to type next.
    package private(set) var advice: Sentence?

    package init(_ exitCode: ExitCode, _ message: Sentence, advice: Sentence? = nil, kind: Kind = .other) {
        self.kind = kind
        self.exitCode = exitCode
        self.message = message
        self.advice = advice
    }

    package init(_ error: SystemCallError) {
        self.init(.failed, "\(error)")
    }

    /// The daemon's refusal of a request.
    package init(_ error: APIError) {
        switch error.code {
        case .configuration: self.init(.configuration, error.message)
        case .nodeNotFound: self.init(.failed, error.message, advice: Self.listNodes)
        // Every path that a command requests exists, unless the daemon does not know ``Version/pathPrefix``.
        case .notFound: self = .incompatibleCluster
        case .badRequest: self.init(.usage, error.message)
        case .forbidden, .noSession, .methodNotAllowed, .conflict, .portInUse, .notStored, .rejected,
            .unavailable, .internalError, .transactionNotFound, .unknownCursor:
            self.init(.failed, error.message)
        }
        if let reason = error.reason { kind = .refused(reason) }
    }

    /// The message, and the advice below it.
    package var text: Sentence { [message, advice].compactMap(\.self).joined(separator: "\n") }

    /// Returns the same failure with another exit code.
    package func exiting(with code: ExitCode) -> Failure {
        var failure = self
        failure.exitCode = code
        return failure
    }

    /// Returns the same failure with other advice.
    package func advising(_ advice: Sentence?) -> Failure {
        var failure = self
        failure.advice = advice
        return failure
    }

    /// Returns the same failure with changed texts.
    func transformed(by change: @escaping @Sendable (String) -> String) -> Failure {
        var failure = self
        failure.message = message.transformed(by: change)
        failure.advice = advice?.transformed(by: change)
        return failure
    }

    /// Returns the same failure with its context before the message, as in `line 3: the write was refused`.
    package func prefixed(with context: Sentence) -> Failure {
        var failure = self
        failure.message = "\(context): \(message)"
        return failure
    }

    private static let listNodes: Sentence = "List the nodes with: supervisor status"
}

extension Failure {
    package static let interrupted = Failure(.interrupted, "interrupted")

    package static func silent(_ code: ExitCode) -> Failure { Failure(code, "", kind: .silent) }

    package static let incompatibleCluster = Failure(
        .failed,
        APIError.incompatibleCluster.message,
        kind: .incompatibleCluster
    )

    /// A command line that cannot be parsed; `verb` is nil if the mistake comes before the verb.
    package static func usage(_ message: String, of verb: Verb? = nil) -> Failure {
        let advice =
            verb.map { "Usage: \($0.usageLine)\nRead more with: supervisor \($0.name) --help" }
            ?? "Usage: \(Verb.generalUsageLine)\nList the commands with: supervisor help"
        return Failure(.usage, Sentence(message), advice: Sentence(advice))
    }

    /// A path that is not UTF-8 fits neither into a JSON file nor into a node's settings.
    ///
    /// - Parameter kind: `directory` or `file`.
    static func notUTF8(_ path: String, _ kind: String = "directory") -> Failure {
        Failure(.failed, "the name of the \(kind) \(path) is not UTF-8", advice: "Rename it, or use another \(kind)")
    }

    /// - Parameter labels: needed only if the cluster has such a node, but the command cannot use it.
    package static func noNodes(_ names: [NodeName], labels: NodeLabels = NodeLabels()) -> Failure {
        if names.contains(NodeName.client) { return Failure(.failed, APIError.noClient) }
        let missing = names.map { labels.label(of: $0) }.joined(separator: " or ")
        return Failure(.failed, "there is no \(missing) in this cluster", advice: listNodes)
    }

    package static func noCluster(in directory: String) -> Failure {
        let count = (try? Layout(directory: directory).loadPlan())?.roles.isEmpty == false ? "" : " 3"
        return Failure(
            .noCluster,
            "no cluster is running in \(directory)",
            advice: "Start one with: supervisor up\(count)",
            kind: .noCluster(directory: directory)
        )
    }

    /// Tells from the files that a daemon has left why none answers: it was killed, it kept the nodes' data, or there was none.
    package static func noDaemon(_ layout: Layout) -> Failure {
        // A copy of a running cluster's directory contains the socket, too, but none of its nodes runs there.
        let record = (try? StateFile.load(layout)) ?? nil
        if record?.hasIncompatibleNodes(in: layout) == true { return .incompatibleCluster.exiting(with: .noCluster) }
        if layout.hasSocket, record?.isCopy(in: layout) != true { return .daemonGone(in: layout.directory) }
        guard layout.hasState else { return .noCluster(in: layout.directory) }
        return Failure(
            .noCluster,
            "no cluster is running in \(layout.directory); its nodes and their data are kept",
            advice: "Start them again with: supervisor up\n" + layout.deletion.offered("To clean up")
        )
    }

    private static func daemonGone(in directory: String) -> Failure {
        Failure(
            .noCluster,
            "the daemon of \(directory) was killed; its nodes may still be running",
            advice: "Start a new daemon for them with: supervisor up\nStop them with: supervisor down --keep",
            kind: .daemonGone
        )
    }

    static func disconnected(_ layout: Layout) -> Failure {
        Failure(
            .failed,
            "the daemon of \(layout.directory) has closed the connection",
            advice: "The daemon may have too many clients. Stop other commands, such as `logs --follow`, and try again",
            kind: .disconnected
        )
    }

    /// The daemon was still at work at the command's deadline.
    static func unfinished(_ lack: Sentence) -> Failure {
        Failure(
            .timedOut,
            "timed out: \(lack)",
            advice: "The daemon is still carrying out your command. Check its progress with: supervisor status"
        )
    }

    /// The daemon is running, but did not answer before the command's deadline.
    ///
    /// - Parameters:
    ///   - daemon: its process id, if known.
    ///   - isStopped: whether a signal has suspended it.
    static func daemonSilent(_ layout: Layout, _ daemon: Int32?, isStopped: Bool) -> Failure {
        let subject = "the daemon of \(layout.directory)" + (daemon.map { " (process \($0))" } ?? "")
        if isStopped, let daemon {
            return Failure(
                .timedOut,
                "timed out: \(subject) is suspended",
                advice: "Resume it with: kill -CONT \(daemon)"
            )
        }
        return Failure(
            .timedOut,
            "timed out: \(subject) has not answered",
            advice: "It may be busy: read \(layout.daemonLogPath), or wait longer with a larger --timeout"
        )
    }
}

/// Evaluates a system call and converts its error into a failure of the command.
package func reporting<Result: ~Copyable>(
    _ call: @autoclosure () throws(SystemCallError) -> Result
) throws(Failure) -> Result {
    do {
        return try call()
    } catch {
        throw Failure(error)
    }
}

/// Turns an error of the files that the daemon and the commands share into the failure of a command.
package func converting<Value>(_ body: @autoclosure () throws(APIError) -> Value) throws(Failure) -> Value {
    do {
        return try body()
    } catch {
        throw Failure(error)
    }
}
