import ClusterConfig
import ClusterFiles
import CommandKit
import Export
import NodeDisk
import Posix

extension Verb {
    /// What an exported node runs before its program. Exports that users have stored contain its arguments.
    static let fillFolder = Verb(
        name: FillCommand.verb,
        summary: "give the current folder the files of a template",
        operands: "folder|list|image DIRECTORY ENTRY…",
        operandCount: 3...Int.max,
        details: "An exported node runs this; you need not do so yourself.",
        examples: [("fill-folder list /opt/mesh .:. none:data", "copy the project, and create a folder for data")],
        isHidden: true,
        run: fill
    )

    @Sendable private static func fill(_ invocation: Invocation) throws(Failure) {
        let operands = invocation.arguments.operands
        let entries = operands.dropFirst(2).compactMap(TemplateEntry.init(text:))
        guard let kind = FillCommand.Kind(rawValue: operands[0]), kind == .folder || entries.count == operands.count - 2
        else { throw .usage("these are not the arguments of an export of this version", of: invocation.verb) }
        let environment = CurrentProcess.environment()
        var texts: [TemplateFile] = []
        for (index, path) in operands.dropFirst(3).enumerated() where kind == .folder {
            let name = FillCommand.variable(ofText: index)
            guard let text = environment[name] else {
                throw Failure(.configuration, "the variable \(name), which has the text of \(path), is not set")
            }
            texts.append(TemplateFile(path: path, contents: Array(text.utf8)))
        }
        let folder = try reporting(CurrentProcess.workingDirectory())
        var project = try reporting(Directory.canonicalPath(operands[1]))
        if project.isWithin(folder) {
            // Such an image can still have files at absolute paths, as in /etc.
            for case .copy(_, ".") in entries {
                throw Failure(
                    .configuration,
                    "the node's volume hides \(project), where the image has the project",
                    advice: "Give the image another WORKDIR"
                )
            }
            project = "/"
        }
        do {
            let notes = try ExportedFolder(at: folder).fill(
                from: kind == .folder ? .folder(operands[2]) : .list(entries),
                in: Layout(directory: project),
                origin: kind == .image ? .image : .deployedProject,
                texts: texts,
                port: environment["PORT"].flatMap { Int($0) }
            )
            for note in notes { invocation.console.note(note) }
        } catch {
            throw Failure(error)
        }
    }
}
