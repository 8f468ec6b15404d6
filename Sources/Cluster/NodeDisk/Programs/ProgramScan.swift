import ClusterConfig
import ClusterFiles
import EventLoop
import Planning
import Posix

// Linux cannot list the files that a program depends on. Unless cluster.yaml has `sources`, the daemon guesses them
// from the node's command, the scripts that the command runs, and their imports.
//
//     ProgramScan      collects a node's ProgramInputs, each with its evidence; a CommandWalk follows the command
//     DeclaredSources  has the files of `sources`
//     MappedFiles      finds the libraries that a running node has loaded
//     ScriptWords      splits a shell script into programs, operands and variables
//     Imports          finds the modules that a source file names
//     FileFacts        caches what the scans learn about each file

extension InputName {
    /// Names a file outside the nodes' folders.
    init(ofFile path: String, in layout: Layout) {
        let directory = layout.directory
        self = .file(path.isWithin(directory) ? ".." + Substring(path.utf8.dropFirst(directory.utf8.count)) : path)
    }
}

/// Finds the inputs of the nodes' programs.
package final class ProgramScan {
    private let layout: Layout
    private let templates: Templates
    private let facts: FileFacts

    package init(_ layout: Layout, _ templates: Templates, _ loop: EventLoop) {
        self.layout = layout
        self.templates = templates
        facts = FileFacts(layout, loop)
    }

    package func inputs(of node: NodeSettings, environment: [String: String]) -> ProgramInputs {
        facts.beginScan(of: node.name, in: layout.directory)
        let paths = (try? templates.named(node.template))?.template.outputPaths ?? []
        // Without the other nodes, `add` and `remove` cannot change what the command names.
        let filled = (try? node.filled(among: [node])) ?? node
        // If a file of `env_file` cannot be read, the node's start reports that.
        var complete = (try? filled.withVariablesOfFiles(in: layout, inheriting: environment)) ?? filled
        // The only code of the user's in a built-in node is its validator.
        if let validator = filled.validator { complete.worker.command = validator }
        var walk = CommandWalk(complete, environment, templatePaths: paths, facts)
        if node.runsUsersCode {
            if filled.worker != node.worker { walk.ownWords = Self.words(of: filled).subtracting(Self.words(of: node)) }
            walk.readCommand()
        }
        // The user's own node-1 has no copies to compare, so its code and settings count as inputs.
        for path in walk.isOriginal ? paths : [] where !NameHint.isInPackage(path) {
            if FileKind.isCodeOrSettings(path) { walk.add("\(walk.folder)/\(path)", .named) }
        }
        if let sources = node.sources { walk.replaceGuesses(by: sources) }
        var inputs = walk.inputs
        if node.isJob {
            inputs.all = inputs.all.filter { isSourceOfJob($0, $1) }
            return inputs
        }
        // A linked folder is left out, because the node's start may yet have to create it.
        if let directory = node.worker.directory.map({ _ in node.workingPath(in: layout) }),
            !node.links(in: layout).contains(where: { directory.isWithin($0.place) }),
            !layout.directory.isWithin(directory), let inode = facts.info(of: directory)?.identity.inode
        {
            inputs.all[.workingFolder(node.workingDirectory)] = .init(state: .content(Fingerprint(text: "\(inode)")))
        }
        for path in node.worker.environmentFiles.map(layout.path).map(File.normalised) {
            inputs.all[InputName(ofFile: path, in: layout)] = facts.input(at: path, .imported)
        }
        inputs.all[.dotEnv] = facts.input(at: "\(walk.folder)/\(NodeTemplate.settingsFile)")
        return inputs
    }

    /// Records which files the node's processes have mapped, such as shared libraries, and which of these have changed.
    package func observe(_ mapped: inout MappedFiles, of node: NodeSettings, pids: Set<Int32>, since start: Timestamp) {
        facts.beginScan(of: node.name, in: layout.directory)
        mapped.observe(pids.map(ProcessFiles.init), since: start.milliseconds, facts)
    }

    /// A new version of an installed tool is no edit of a job, and a file of unknown kind may be the job's output.
    private func isSourceOfJob(_ name: InputName, _ input: ProgramInputs.Input) -> Bool {
        guard let path = input.path else { return false }
        if input.evidence.contains(.declared) { return true }
        let isFromSearchPath = !name.text.contains("/") && !layout.isInNodeFolder(path)
        return !isFromSearchPath && !facts.isTool(path) && input.kind != .unknown && !NameHint.isIgnoredByJobs(path)
    }

    private static func words(of node: NodeSettings) -> Set<String> {
        Set(ScriptWords(command: node.worker.command).calls.flatMap(\.operands) + node.environment.values)
    }
}
