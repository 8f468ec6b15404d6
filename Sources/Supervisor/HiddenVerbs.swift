import ClusterConfig
import ClusterFiles
import CommandKit
import Daemon
import DaemonAPI
import NodeDisk
import Posix
import WireCalls
import WireProcess

extension Verb {
    /// What ``DaemonStart`` runs.
    static let daemon = Verb(
        name: DaemonStart.verb,
        summary: "run the daemon of a cluster",
        options: [DaemonStart.readiness, DaemonStart.stopping, DaemonStart.replacing],
        details: "`supervisor up` starts the daemon; you need not do so yourself.",
        examples: [("daemon", "in the foreground")],
        isHidden: true,
        run: { invocation throws(Failure) in
            let arguments = invocation.arguments
            let readiness = try arguments.number(DaemonStart.readiness, in: 3...1_023, of: invocation.verb)
            let predecessor = try arguments.number(DaemonStart.replacing, in: 1...Int(Int32.max), of: invocation.verb)
            let options = DaemonOptions(
                directory: try invocation.exactLayout().directory,
                configFile: arguments[.file],
                isForStopping: arguments.has(DaemonStart.stopping),
                predecessor: predecessor.map(Int32.init),
                readiness: readiness.map(Int32.init)
            )
            CurrentProcess.exit(DaemonProcess.run(options))
        }
    )

    /// What the daemon runs to relay connections between programs of the user's own.
    static let wire = Verb(
        name: Layout.wireVerb,
        summary: "relay the connections between nodes",
        details: "The daemon runs this; you need not do so yourself.",
        examples: [("wire", "with a listening socket as descriptor 3")],
        isHidden: true,
        run: { _ throws(Failure) in
            CurrentProcess.ignoreBrokenPipes()
            CurrentProcess.raiseDescriptorLimit()
            let process = try reporting(WireProcess(FileDescriptor(owning: 3)))
            try reporting(process.run())
        }
    )

    /// What ``InterceptionTest`` runs.
    static let testInterception = Verb(
        name: InterceptionTest.verb,
        summary: "make one system call for the parent to intercept",
        details: "The daemon runs this; you need not do so yourself.",
        examples: [("test-interception", "exits at once if nobody intercepts the call")],
        isHidden: true,
        run: { _ throws(Failure) in try reporting(InterceptionTest.makeCall()) }
    )

    /// What ``LogRotator`` runs in a process of its own, so that a slow disk does not block the daemon.
    static let rotateLog = Verb(
        name: LogRotation.verb,
        summary: "rotate a log while programs write to it",
        operands: "FILE",
        operandCount: 1...1,
        options: [RotateLog.maxSize, RotateLog.keep],
        details: "The daemon runs this; you need not do so yourself.",
        examples: [("rotate-log node-1/node.log", "move the log to node.log.1 if it is over 10 MiB")],
        isHidden: true,
        run: RotateLog.run
    )

    /// What ``NodeOutput`` runs for a user's program; it outlives the daemon.
    static let copyOutput = Verb(
        name: NodeOutput.verb,
        summary: "append the output of a program to its log",
        details: "The daemon runs this; you need not do so yourself.",
        examples: [("copy-output", "with a pipe or a terminal as descriptor 3, and the log as standard output")],
        isHidden: true,
        run: { _ throws(Failure) in NodeOutput.runCopier() }
    )

    /// What ``FolderSync`` runs in a process of its own, for the same reason.
    static let syncFolders = Verb(
        name: FolderSync.verb,
        summary: "wait until folders are on the disk",
        operands: "FOLDER…",
        operandCount: 1...1_000,
        details: "The daemon runs this; you need not do so yourself.",
        examples: [("sync-folders node-1 node-2", "wait until a power cut can do no harm to these nodes")],
        isHidden: true,
        run: { invocation throws(Failure) in
            for folder in invocation.arguments.operands { try reporting(Tree.synchronise(folder)) }
        }
    )
}

enum RotateLog {
    static let maxSize = CommandOption("max-size", value: "BYTES", "rotate the log at this size (10485760)")
    static let keep = CommandOption("keep", value: "COUNT", "how many rotated files to keep (3)")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let policy = LogPolicy()
        let arguments = invocation.arguments
        let size = try arguments.number(maxSize, in: 1...(.max), of: invocation.verb) ?? policy.maxSizeBytes
        let keep = try arguments.number(keep, in: 0...1_000, of: invocation.verb) ?? policy.keep
        let rotation = LogRotation(path: arguments.operands[0], maxSizeBytes: Int64(size), keep: keep)
        try reporting(rotation.perform())
    }
}
