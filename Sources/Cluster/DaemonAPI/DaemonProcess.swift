import ClusterFiles
import ControlAPI
import Posix

// This target is the outside of the daemon: its process, its control socket and its page. `RunningDaemon` builds the
// parts that touch the system, and hands them to the `Cluster` of the target Daemon.
//
//     Server    ControlServer routes each request, and serves the streams
//     Page      serves the page to browsers, and decides what they may do
//     Requests  reads a request, and sends its reply
//     Process   the daemon's lock and files, and the takeover from an earlier daemon

/// The long-lived process of a cluster: supervises its nodes and serves the control socket.
package enum DaemonProcess {
    /// Runs until the cluster is down, and returns the exit code of the process.
    ///
    /// Reports the result of the start as described at ``StartReport``. SIGTERM and SIGINT act like `down --keep`.
    package static func run(_ options: DaemonOptions) -> Int32 {
        CurrentProcess.ignoreBrokenPipes()
        CurrentProcess.raiseDescriptorLimit()
        let layout = Layout.ofWorkingDirectory(file: options.configFile)
        let report = StartReport(options.readiness)
        do throws(APIError) {
            try enter(options.directory)
            if let predecessor = options.predecessor {
                try Takeover(layout: layout).end(predecessor, isForStopping: options.isForStopping)
            }
            let lock = try DaemonLock.acquire(layout)
            let handover = RootHandover(layout)
            defer { DaemonLog.noting { try handover?.perform { DaemonLog.write("\($0)") } } }
            let daemon = try start(layout, isForStopping: options.isForStopping)
            report.ready()
            daemon.run()
            _ = consume lock
            return 0
        } catch {
            report.failed(error.labelled(with: recordedLabels(in: layout)))
            DaemonLog.write("cannot start: \(error)")
            return error.code == .configuration ? 4 : 1
        }
    }

    /// Returns the labels of the nodes in the state file. If that cannot be read, messages call each node `node-N`.
    private static func recordedLabels(in layout: Layout) -> NodeLabels {
        NodeLabels((try? StateFile.load(layout))?.aliases ?? [:])
    }

    /// Makes the cluster's directory the working directory, so that the daemon finds it again after a move.
    private static func enter(_ directory: String) throws(APIError) {
        do {
            try CurrentProcess.changeWorkingDirectory(to: directory)
        } catch {
            throw APIError(.internalError, "\(error)")
        }
    }

    /// Cleans up after a failed start, unless an earlier daemon has left a state file or the pool of a removed node.
    private static func start(_ layout: Layout, isForStopping: Bool) throws(APIError) -> RunningDaemon {
        do throws(APIError) {
            return try RunningDaemon(layout, isForStopping: isForStopping)
        } catch {
            if !layout.hasRecord, !RemovedPools(layout).mayExist {
                DaemonFiles(layout: layout).remove(keepingState: false)
            }
            throw error
        }
    }
}

/// The options of `supervisor daemon`.
package struct DaemonOptions: Equatable, Sendable {
    /// The canonical path of the cluster's directory.
    package var directory: String
    /// The configuration file, if it is not `cluster.yaml`.
    package var configFile: String?
    /// Whether the daemon only stops the nodes of an earlier one, even if the configuration is invalid.
    package var isForStopping: Bool
    /// The running daemon that this one replaces.
    package var predecessor: Int32?
    /// An inherited descriptor for the daemon's ``StartReport``.
    package var readiness: Int32?

    package init(
        directory: String,
        configFile: String? = nil,
        isForStopping: Bool,
        predecessor: Int32? = nil,
        readiness: Int32? = nil
    ) {
        self.directory = directory
        self.configFile = configFile
        self.isForStopping = isForStopping
        self.predecessor = predecessor
        self.readiness = readiness
    }
}

/// Tells the process that started the daemon whether the start succeeded.
///
/// It writes to the inherited pipe or socket, then closes it:
/// - `ready`, followed by a line feed: the control socket answers, and the nodes of an earlier daemon are restored.
/// - `error CODE MESSAGE`, followed by a line feed: the daemon ends. CODE is one of ``ControlAPI/APIError/Code``; `conflict`
///   means that another daemon holds the lock. MESSAGE is for people; it may have several lines, and ends where the pipe
///   ends.
struct StartReport: ~Copyable {
    private let descriptor: FileDescriptor?

    /// - Parameter number: the descriptor, which this value will close; nil if nobody waits.
    init(_ number: Int32?) {
        descriptor = number.map { FileDescriptor(owning: $0) }
    }

    consuming func ready() {
        write("ready\n")
    }

    consuming func failed(_ error: APIError) {
        write("error \(error.code.rawValue) \(error.message.labelledText ?? error.message.plain)\n")
    }

    private func write(_ text: String) {
        // The parent may have exited; the daemon continues.
        try? descriptor?.writeAll(Array(text.utf8))
    }
}
