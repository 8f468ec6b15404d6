import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Posix

/// The program of a node, located on this machine.
package struct WorkerProgram: Equatable, Sendable {
    /// The path or name to execute.
    package let command: String
    /// What comes before the configured arguments.
    package var arguments: [String] = []

    /// Checks that the programs of nodes exist.
    ///
    /// The built-in worker is searched only beside the supervisor, where it has the same version. Otherwise the supervisor
    /// runs the worker that it contains, which takes a little more memory. Another program is given by an absolute path, by a path in
    /// the node's folder, which must come from the template, or by a name in the PATH.
    /// - Throws: if a program does not exist or is not executable. The error names its key in cluster.yaml.
    package static func require(_ nodes: [NodeSettings], in templates: Templates, environment: [String: String])
        throws(APIError)
    {
        // Most nodes share a program, which is then searched once.
        var located: Set<ProgramSearch> = []
        for node in nodes {
            let search = ProgramSearch(node, environment)
            if located.insert(search).inserted { _ = try search.find(in: templates) }
        }
    }

    /// Returns the file that a search path has for a name; nil if it has none.
    static func path(of name: String, in searchPath: String) -> String? {
        searchPath.split(separator: ":").lazy.map { "\($0)/\(name)" }.first(where: ProgramSearch.isExecutable)
    }

    static func searchPath(of node: NodeSettings, inheriting environment: [String: String]) -> String {
        node.environment["PATH"] ?? environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin"
    }

    /// Returns the program even if it cannot be found: a node that is already running can be supervised without it, and
    /// starting a new process will report the error.
    package static func asConfigured(_ node: NodeSettings, in templates: Templates, environment: [String: String])
        -> WorkerProgram
    {
        let search = ProgramSearch(node, environment)
        return (try? search.find(in: templates)) ?? WorkerProgram(command: search.name)
    }
}

/// Everything that decides which file a node executes.
private struct ProgramSearch: Hashable {
    private let configured: NodeProgram
    private let searchPath: String
    /// Nil if the node works in another folder than its own.
    private let template: TemplatePlan?

    init(_ node: NodeSettings, _ environment: [String: String]) {
        configured = node.program
        template = node.workingDirectory == node.name.text ? node.template : nil
        searchPath = WorkerProgram.searchPath(of: node, inheriting: environment)
    }

    /// The program as cluster.yaml names it.
    var name: String { configured.command.first ?? "" }

    func find(in templates: Templates) throws(APIError) -> WorkerProgram {
        if configured.traits.comesWithSupervisor, let own = try? CurrentProcess.executablePath() {
            return beside(own).map { WorkerProgram(command: $0) } ?? WorkerProgram(command: own, arguments: [name])
        }
        if name.hasPrefix("/") {
            guard Self.isExecutable(name) else { throw missing("no such executable file") }
            return WorkerProgram(command: name)
        }
        if name.contains("/") {
            if let template { try check(try templates.named(template)) }
            return WorkerProgram(command: name)
        }
        guard let path = inSearchPath else { throw missing("not in the PATH (\(searchPath))") }
        return WorkerProgram(command: path)
    }

    private func beside(_ own: String) -> String? {
        guard let slash = own.lastIndex(of: "/") else { return nil }
        let path = "\(own[..<slash])/\(name)"
        return Self.isExecutable(path) ? path : nil
    }

    private var inSearchPath: String? { WorkerProgram.path(of: name, in: searchPath) }

    private func check(_ template: TemplateFolder) throws(APIError) {
        let inFolder = name.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        if inFolder.hasPrefix("..") || template.isLinked(inFolder) { return }
        guard template.template.outputPaths.contains(inFolder) else {
            if template.plan.folder == nil {
                throw missing("`template` does not copy a file of that name; build it first")
            }
            throw missing(
                "each node runs in its own folder, which has no such file. "
                    + "To run a program that is beside cluster.yaml, begin its path with ../"
            )
        }
        guard template.mode(of: inFolder) & 0o111 != 0 else {
            throw missing("the template's file is not executable; fix it with chmod +x")
        }
    }

    private func missing(_ why: String) -> APIError {
        let problem: Sentence = "cannot run \"\(name)\" from \(configured.key)"
        guard name.contains(" ") else { return APIError(.configuration, "\(problem): \(why)") }
        let words = name.split(separator: " ").joined(separator: ", ")
        let advice = "If these are several words, write each word as an item of its own, as in [\(words)]"
        return APIError(
            .configuration,
            "\(problem). \(advice)\n"
                + "If it really is a single file name, with a space in it, the problem is this: \(why)"
        )
    }

    static func isExecutable(_ path: String) -> Bool {
        guard let info = try? FileInfo(at: path, followingLinks: true) else { return false }
        return info.kind == .regular && access(path, X_OK) == 0
    }
}

extension NodeSettings {
    /// The variables that the supervisor sets itself. Nodes never inherit them from the user's shell.
    package static let reservedVariables: Set<String> = [
        "PORT", "NODE_ID", "PUBLIC", "WEBSOCKET", "SUPERVISOR_SOCKET", "SUPERVISOR_FAULTS", ProcessMarker.variable,
        TemporaryRoot.clusterVariable, ClusterMark.variable,
    ]
}
