import EventLoop
import Posix

/// The arguments of `node-worker`.
struct CommandLineOptions {
    /// The node's folder; the current one by default.
    var folder = "."
    var wantsHelp = false
    /// What to ask the folder's node; nil to run it.
    var check: HealthCheck?

    init(_ arguments: [String]) throws(WorkerFailure) {
        var folders: [String] = []
        for argument in arguments {
            switch argument {
            case "--help", "-h": wantsHelp = true
            case "--check": check = check ?? .healthy
            case "--ready": check = .ready
            case let option where option.hasPrefix("-"):
                throw .usage("unknown option \(option); see node-worker --help")
            default: folders.append(argument)
            }
        }
        guard folders.count <= 1 else { throw .usage("expected at most one folder; see node-worker --help") }
        if let only = folders.first { folder = only }
    }

    static let help = """
        Usage: node-worker [--check | --ready] [FOLDER]

        Runs the node whose folder it is (the current one by default) until it gets SIGTERM.
        The folder holds .env, known-peers.json and transactions.json; the environment overrides .env.

        Options:
          --check  only ask whether the folder's node runs and is healthy; exit code 1 if not
          --ready  the same, and the node must also have caught up with its peers

        Settings: PORT, BIND, ADVERTISE, KNOWN_PEERS, PUBLIC, WEBSOCKET, TOPOLOGY, DEGREE, DURABILITY, VALIDATE, NODE_ID,
        LOG_LEVEL, ALLOWED_ORIGINS, ALLOWED_HOSTS, MESH_SECRET_FILE, CLIENT_TOKEN_FILE, INSECURE

        Example:
          PORT=4001 KNOWN_PEERS=ws://localhost:4003 node-worker ./node-1

        Exit codes: 0 stopped when asked, 1 not healthy or ready, 2 usage, 10 settings, 11 folder, 12 transactions.json, 13 port, 14 system

        """
}

/// How long a node stands still for an announced stop signal. The daemon may be killed before it sends one.
private let maxWaitForStop: Duration = .seconds(3)

/// Runs the node of a folder until a signal or the supervisor stops it.
private func runNode(_ options: CommandLineOptions) throws(WorkerFailure) {
    if options.wantsHelp {
        print(CommandLineOptions.help, terminator: "")
        return
    }
    CurrentProcess.reserveStandardStreams()
    CurrentProcess.ignoreBrokenPipes()
    CurrentProcess.ignoreFileSizeLimits()
    CurrentProcess.raiseDescriptorLimit()
    if let check = options.check {
        try check.run(folder: options.folder, environment: CurrentProcess.environment())
        return
    }
    let settings = try WorkerSettings.read(folder: options.folder, environment: CurrentProcess.environment())
    let worker = try Worker(settings)
    let loop = worker.loop
    var signals: SignalSource?
    signals = try WorkerFailure.callingSystem(
        try SignalSource([.terminate, .interrupt, .hangUp, .resume, .stopIsComing], loop: loop) { signal in
            switch signal {
            case .resume: worker.supervisor?.redialNow()
            // The wait only saves work, so the node goes on if it fails.
            case .stopIsComing: if !worker.isStopping { try? signals?.waitForNext(within: maxWaitForStop) }
            default: worker.stop("\(signal)")
            }
        }
    )
    try worker.start()
    try WorkerFailure.callingSystem(try loop.run())
    signals.take()?.cancel()
    worker.endChecks()
    worker.finish()
}

/// The program `node-worker`.
package enum WorkerProcess {
    /// Runs a command line, given without the program's name, and returns the exit code.
    package static func run(_ arguments: [String]) -> Int32 {
        do {
            try runNode(CommandLineOptions(arguments))
            return 0
        } catch {
            Log.complain(error.description)
            return error.exitCode
        }
    }
}
