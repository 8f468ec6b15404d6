import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix

// Linux cannot list the files that a program depends on. Unless cluster.yaml has `sources`, the daemon guesses them
// from the node's command, the scripts that the command runs, and their imports.
//
//     ProgramScan    collects a node's ProgramInputs; a CommandWalk does that for one command
//     NamedSources   has the files of `sources`
//     MappedFiles    finds the libraries that a running node has loaded
//     ScriptWords    splits a shell script into programs, operands and variables
//     Imports        finds the modules that a source file names
//     FileFacts      caches what the scans learn about each file

/// What a process is made of: files by their path from the node's folder, programs of the PATH by their name, and
/// variables of scripts as `$NAME`.
typealias ProgramInputs = [String: ProgramInput]

struct ProgramInput {
    var fingerprint: Fingerprint
    /// Where to watch for a change; nil for a variable.
    var path: String?
    var modifiedMilliseconds: Int64 = 0
    /// Whether the file is a command-line argument with an unknown ending. The program may read such a file as its
    /// configuration, or write its data there.
    var mayBeData = false

    /// Returns the name of a file outside the nodes' folders.
    static func name(of path: String, in directory: String) -> String {
        path.isWithin(directory) ? ".." + Substring(path.utf8.dropFirst(directory.utf8.count)) : path
    }
}

extension ProgramInputs {
    /// Returns the files of `sources` that were written after the latest successful build.
    func unbuiltSources(of node: NodeSettings, in layout: Layout) -> [String] {
        guard node.hooks.build != nil, let sources = node.sources, let built = BuildResult.lastSuccess(in: layout)
        else { return [] }
        let patterns = SourcePatterns(sources, in: layout.directory)
        let now = Timestamp.now().milliseconds
        return compactMap { name, input in
            guard input.modifiedMilliseconds > built, input.modifiedMilliseconds <= now, let path = input.path else {
                return nil
            }
            return patterns.includes(path, foundIn: layout.directory) == true ? name : nil
        }
    }
}

extension Fingerprint {
    /// Stands for a program that is named, but is not there.
    static let missing = Fingerprint(text: "missing")
    /// Stands for an absent optional file, or for a folder.
    static let none = Fingerprint(text: "none")
    /// Stands for a file that the command names, and without which the node has started: it is an output.
    static let output = Fingerprint(text: "output")
    /// Stands for a file that was written after the process had started.
    static let replaced = Fingerprint(text: "replaced")
}

/// Finds the inputs of the nodes' programs.
final class ProgramScan {
    private let layout: Layout
    private let templates: Templates
    private let facts: FileFacts
    private let original: Int?
    /// The files of each template, as of a reading.
    private var known: [String: (revision: Int, paths: Set<String>)] = [:]

    init(_ layout: Layout, _ templates: Templates, _ loop: EventLoop, original: Int?) {
        self.layout = layout
        self.templates = templates
        self.original = original
        facts = FileFacts(loop)
    }

    func inputs(of node: NodeSettings, environment: [String: String]) -> ProgramInputs {
        let paths =
            known[node.template].flatMap { $0.revision == templates.revision ? $0.paths : nil }
            ?? Set((try? templates.named(node.template))?.template.outputPaths ?? [])
        known[node.template] = (templates.revision, paths)
        // Without the other nodes, `add` and `remove` cannot change what the command names.
        let filled = (try? node.filled(among: [node])) ?? node
        // If a file of `env_file` cannot be read, the node's start reports that.
        let complete = (try? filled.withVariablesOfFiles(in: layout, inheriting: environment)) ?? filled
        var walk = CommandWalk(complete, environment, directory: layout.directory, templatePaths: paths, facts)
        facts.beginScan(ofNodeIn: walk.folder)
        if !node.traits.comesWithSupervisor {
            if filled.worker != node.worker { walk.ownWords = Self.words(of: filled).subtracting(Self.words(of: node)) }
            walk.readCommand()
        }
        // The user's own node-1 has no copies to compare, so its code and settings count as inputs.
        for path in node.number == original ? paths : [] where !path.split(separator: "/").contains("node_modules") {
            if NodeTemplate.isCode(path) || NodeTemplate.isSettings(path, amongData: true) {
                walk.add("\(walk.folder)/\(path)")
            }
        }
        if let sources = node.sources { walk.replaceGuesses(by: sources) }
        var inputs = walk.inputs
        if node.isJob, node.sources == nil {
            // A job may seed a file that the other nodes then write to. Running it again would erase their data.
            inputs = inputs.filter { !$0.hasSuffix(".json") && (!$1.mayBeData || $0.hasSuffix(".sql")) }
        } else if !node.isJob, let directory = node.worker.directory.map({ _ in node.workingPath(in: layout) }),
            !layout.directory.isWithin(directory), let inode = facts.info(of: directory)?.identity.inode
        {
            // A clean build may replace the folder, and the running process would stay in the deleted one.
            inputs["the folder \(node.workingDirectory)"] = ProgramInput(fingerprint: Fingerprint(text: "\(inode)"))
        }
        for path in node.worker.environmentFiles.map(layout.path).map(File.normalised) {
            inputs[ProgramInput.name(of: path, in: layout.directory)] = facts.input(at: path, byContent: true)
        }
        inputs[NodeTemplate.settingsFile] = facts.input(
            at: "\(walk.folder)/\(NodeTemplate.settingsFile)",
            byContent: true
        )
        return inputs
    }

    /// See ``MappedFiles/observe(_:since:besides:_:)``.
    func observe(_ files: inout MappedFiles, of node: Node, pids: Set<Int32>, since start: Timestamp) {
        facts.beginScan(ofNodeIn: node.folderPath)
        files.observe(pids.map(ProcessFiles.init), since: start.milliseconds, besides: layout.directory, facts)
    }

    private static func words(of node: NodeSettings) -> Set<String> {
        Set(ScriptWords(command: node.worker.command).calls.flatMap(\.operands) + node.environment.values)
    }
}
