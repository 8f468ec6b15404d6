import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import Glibc
import NodeDisk
import Posix
import Supervision

/// Fills in a node's placeholders, and spawns its program and its hooks.
final class Launcher {
    let network: Network
    let copy: CopyCleaner?
    let templates: Templates
    private let layout: Layout
    private let nodes: NodeRegistry

    init(_ parts: SharedParts, _ templates: Templates) {
        network = parts.network
        copy = parts.copy
        layout = parts.layout
        nodes = parts.nodes
        self.templates = templates
    }

    /// Returns a seal for a job that starts by itself, and nil for any other node. A copy is sealed as a whole.
    func seal(for node: Node) throws(SpawnFailure) -> JobSeal? {
        guard node.permit == .newCluster, copy == nil else { return nil }
        return try JobSeal(around: node, among: nodes.all, canIntercept: network.intercepts)
    }

    /// Spawns the node's program.
    func spawn(_ node: Node, behind seal: CommandSeal?, writingTo log: ProgramLog) throws(SpawnFailure) -> ProcessHandle
    {
        try requireOwnFolder(of: node)
        var request: SpawnRequest
        do {
            request = try self.request(for: node)
        } catch {
            throw .permanent(error.message)
        }
        do throws(SpawnError) {
            let stream = try log.open(directly: node.settings.traits.keepsOwnLog && copy?.otherCommand == nil)
            // The request has only the descriptor's number, so the optimiser would close it before the spawn.
            defer { withExtendedLifetime(stream) {} }
            request.output = .descriptors(output: stream.rawValue, error: stream.rawValue)
            // Keeps colours and cursor movements out of the log.
            if node.driver.usesTerminal { request.environment["TERM"] = "dumb" }
            try node.driver.willSpawn(&request)
            guard let seal else { return try network.spawn(request, for: node.name) }
            seal.close(around: &request)
            return try network.spawnCommand(request, in: node.name, behind: seal.ofSockets)
        } catch {
            throw error.failure
        }
    }

    /// Throws if a foreign folder has replaced the node's, whose files the process would overwrite.
    private func requireOwnFolder(of node: Node) throws(SpawnFailure) {
        do {
            guard try NodeFolders(layout: layout).isReplaced(node.name, node.folder) else { return }
        } catch {
            throw SpawnError.system(error).failure
        }
        throw .permanent(
            "\(node.folderPath) is not the folder that the supervisor made: the file \(FolderIdentity.fileName) in it "
                + "is missing or belongs to another node. Put the original folder back. "
                + "To remove the node instead and keep this folder, type: supervisor remove \(node.name.number) --keep"
        )
    }

    func run(
        _ command: [String],
        in node: Node,
        timeout: Duration,
        splitsOutput: Bool,
        behind seal: CommandSeal? = nil,
        done: @escaping (NodeCommand.Result) -> Void
    ) -> NodeCommand {
        start(for: node, timeout: timeout, splitsOutput: splitsOutput, behind: seal, done: done) {
            () throws(TemplateError) in
            (try node.settings.values(among: nodes.visible(to: node)).fill(command), try request(for: node))
        }
    }

    /// Runs a hook inside as much of a seal as this machine can enforce.
    func runSealed(
        _ command: [String],
        in node: Node,
        timeout: Duration,
        done: @escaping (NodeCommand.Result, RefusedAttempt?) -> Void
    ) -> NodeCommand {
        do {
            let seal = try CommandSeal(named: "hook", in: node, among: nodes.all, canIntercept: network.intercepts)
            return run(command, in: node, timeout: timeout, splitsOutput: false, behind: seal) {
                done($0, seal.finish(after: $0.lines, in: node))
            }
        } catch {
            return NodeCommand(problem: "cannot make its seal: \(error)", loop: node.loop) { done($0, nil) }
        }
    }

    /// Runs the hook `setup` in the cluster's directory. It gets the variables that a node inherits, but none of its own.
    func setUp(_ command: [String], beside node: Node, timeout: Duration, done: @escaping (NodeCommand.Result) -> Void)
        -> NodeCommand
    {
        var request = SpawnRequest(
            command: command[0],
            environment: node.environment,
            workingDirectory: layout.directory
        )
        copy?.enclosure.enclose(&request)
        return start(for: node, timeout: timeout, splitsOutput: false, done: done) { () throws(TemplateError) in
            (try node.settings.values(among: nodes.wanted).fill(command, in: .cluster), request)
        }
    }

    private func start(
        for node: Node,
        timeout: Duration,
        splitsOutput: Bool,
        behind seal: CommandSeal? = nil,
        done: @escaping (NodeCommand.Result) -> Void,
        prepare: () throws(TemplateError) -> (command: [String], like: SpawnRequest)
    ) -> NodeCommand {
        do {
            var (filled, request) = try prepare()
            filled = filled.map { copy?.enclosure.redirected($0) ?? $0 }
            request.environment[ProcessMarker.variable] = layout.commandMarker(of: node.name)
            request.takesInput = false
            seal?.close(around: &request)
            return NodeCommand(
                filled,
                like: request,
                timeout: timeout,
                splitsOutput: splitsOutput,
                loop: node.loop,
                spawn: { request throws(SpawnError) in
                    try network.spawnCommand(request, in: node.name, behind: seal?.ofSockets)
                },
                report: { DaemonLog.write("\($0)") },
                done: done
            )
        } catch {
            return NodeCommand(problem: error.message, loop: node.loop, done: done)
        }
    }

    func surroundings(of node: Node) throws(APIError) -> NodeSurroundings {
        var variables: [String: String]
        do {
            // The built-in node reads `.env` itself, so its driver does not pass these variables on.
            variables = NodeEnvironment(inherited: node.environment).variables(
                of: try filled(node),
                with: completed(.init(fromFolderOf: node), of: node),
                marker: ""
            )
        } catch {
            throw APIError(.configuration, Sentence(error.message))
        }
        // With the marker, `down` would kill the user's shell or editor.
        variables[ProcessMarker.variable] = nil
        return NodeSurroundings(
            directory: copy?.enclosure.redirected(node.workingPath) ?? node.workingPath,
            variables: variables
        )
    }

    private func filled(_ node: Node) throws(TemplateError) -> NodeSettings {
        var settings = node.settings
        if let other = copy?.otherCommand, other.nodes.contains(node.name) { settings.program = other.program }
        settings = try settings.filled(among: nodes.visible(to: node))
        do {
            return try settings.withVariablesOfFiles(in: layout, inheriting: node.environment)
        } catch {
            throw TemplateError("env_file cannot be read: \(error)")
        }
    }

    /// Adds the variables that tell a client where the mesh is.
    private func completed(_ additions: NodeEnvironment.Additions, of node: Node) -> NodeEnvironment.Additions {
        var result = withoutCopiedVariables(additions, of: node)
        guard node.settings.isBesideMesh else { return result }
        let members = nodes.all.filter { $0.wanted.traits.carriesMesh && $0.wanted.place.canBeDialled }
        // A node whose variables cannot be read does not start, and reports that itself.
        let tokenPath = members.first.flatMap { try? surroundings(of: $0) }?.tokenPath
        let variables = ClientVariables.values(
            for: members.map { ($0.wanted.host, $0.wanted.port) },
            tokenPath: tokenPath
        )
        result.place.merge(variables) { _, new in new }
        return result
    }

    /// Leaves out the variables of a `.env` that was copied from the project. A container would not get them either.
    private func withoutCopiedVariables(_ additions: NodeEnvironment.Additions, of node: Node)
        -> NodeEnvironment.Additions
    {
        guard node.settings.template.folder == nil, let template = try? templates.named(node.settings.template) else {
            return additions
        }
        var result = additions
        result.dotEnv = additions.dotEnv.filter { !template.copiedVariables.contains($0.key) }
        return result
    }

    /// Creates the folders that the node's links lead to. The user may have deleted one since the node last ran.
    private func prepareLinks(of node: Node) throws(TemplateError) {
        do {
            try node.settings.createLinkedFolders(in: layout)
        } catch {
            throw TemplateError("cannot create a folder that `template` links to: \(error)")
        }
        for link in node.settings.links(in: layout) where (try? FileInfo(at: link.source)) == nil {
            throw TemplateError(
                "the file \(link.source) does not exist, but `template` in cluster.yaml links to it. Create that file"
            )
        }
    }

    private func request(for node: Node) throws(TemplateError) -> SpawnRequest {
        try prepareLinks(of: node)
        let settings = try filled(node)
        if CurrentProcess.uid == 0, !settings.traits.keepsUser, node.folder != .original {
            // If this fails, the folder stays closed, which only some servers notice.
            DaemonLog.noting { () throws(SystemCallError) in
                if try NodeFolders(layout: layout).isOurs(node.name, node.folder) {
                    try FolderAccess.admitOtherUsers(to: node.folderPath)
                }
            }
        }
        let inherited = node.environment
        let program = WorkerProgram.asConfigured(settings, in: templates, environment: inherited)
        var request = SpawnRequest(
            command: program.command,
            arguments: program.arguments + settings.worker.command.dropFirst(),
            environment: NodeEnvironment(inherited: inherited).variables(
                of: settings,
                with: completed(node.driver.environment, of: node),
                marker: layout.marker(of: node.name)
            ),
            workingDirectory: node.workingPath,
            takesInput: settings.worker.takesInput,
            // Each node leads its own session, so that a paused node survives the daemon. Otherwise the daemon's exit
            // would orphan a stopped process group, which the kernel then sends SIGHUP (POSIX.1-2017, _Exit).
            standing: .sessionLeader
        )
        copy?.enclosure.enclose(&request)
        return request
    }
}

extension SpawnError {
    /// Classifies the error: lack of resources is transient, everything else permanent.
    var failure: SpawnFailure {
        guard case .system(let error) = self else { return .permanent("\(self)") }
        return [EAGAIN, ENOMEM, EMFILE, ENFILE, ENOSPC, EDQUOT].contains(error.code)
            ? .transient("\(self)") : .permanent("\(self)")
    }
}
