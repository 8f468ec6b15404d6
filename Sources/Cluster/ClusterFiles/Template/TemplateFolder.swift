import ClusterConfig
import ControlAPI
import Glibc
import Posix

// How a template on disk becomes a node's folder.
//
//     TemplateWalk     reads the template's folder
//     TemplateFolder   has NodeTemplate fill in the placeholders, and writes the resulting NodeFiles
//     InstalledFiles   records what was written, so that an update replaces no file that the user has edited
//     InitRecord       keeps the id that the hook `init` has printed, and the files that it has made

/// The template of the nodes, with the permissions of its files.
package struct TemplateFolder: Sendable {

    /// The folder's name in the configuration, for error messages.
    private let name: String
    package let template: NodeTemplate
    /// The permission bits of the files, by path in a node's folder.
    private let modes: [String: UInt32]
    /// The template's files by their path in a node's folder, except those that nodes write themselves.
    private let sources: [String: Source]

    private struct Source: Sendable {
        let fingerprint: Fingerprint
        /// Whether a node's copy differs from it, because placeholders are replaced.
        let isRendered: Bool

        func record(of contents: [UInt8]) -> InstalledFiles.File {
            InstalledFiles.File(source: fingerprint, content: isRendered ? Fingerprint(of: contents) : fingerprint)
        }
    }

    /// The files when they were read, without those that nodes write themselves.
    private var versions: [TemplateWalk.Entry] = []
    private var structure: [NodeFile] = []

    /// Loads the configured folder, or the built-in template if the default folder does not exist.
    ///
    /// - Parameter known: the template to return if it is still up to date, except for files that nodes write themselves.
    package static func load(
        _ plan: ClusterPlan,
        _ layout: Layout,
        unlessLike known: TemplateFolder? = nil
    ) throws(APIError) -> TemplateFolder {
        let path = layout.path(of: plan.template)
        var walk = TemplateWalk(plan, at: path)
        if plan.template == ClusterPlan().template, try !walk.exists() {
            return try builtIn()
        }
        if plan.template == ClusterPlan.noTemplate, try !walk.exists() {
            return try make([], modes: [:], plan.template)
        }
        try walk.list()
        let versions = walk.entries.filter { !NodeTemplate.isWrittenByNodes($0.path) }
        if let known, known.versions == versions { return known }
        try walk.readAll()
        var template = try make(walk.files, modes: walk.modes, plan.template)
        template.versions = versions
        template.structure = walk.structure
        return template
    }

    /// Returns the template that comes with the supervisor.
    package static func builtIn() throws(APIError) -> TemplateFolder {
        try make(DefaultTemplate.files, modes: [:], ClusterPlan().template)
    }

    package func mode(of path: String) -> UInt32 {
        modes[path] ?? NodeFile.ordinaryMode
    }

    /// Whether the path is a link in every node's folder, or leads through one.
    package func isLinked(_ path: String) -> Bool {
        structure.contains { $0.kind != .folder && "\(path)/".hasPrefix("\($0.path)/") }
    }

    /// Copies a template into an existing folder, with its placeholders.
    package static func copy(
        of plan: ClusterPlan,
        _ layout: Layout,
        to folder: String,
        except isLeftOut: (String) -> Bool
    ) throws(APIError) {
        var walk = TemplateWalk(plan, at: layout.path(of: plan.template))
        try walk.list()
        try walk.readAll()
        let files = walk.files.map {
            NodeFile(path: $0.path, contents: $0.contents, mode: walk.modes[$0.outputPath] ?? NodeFile.ordinaryMode)
        }
        try withAPIError(.internalError, "cannot copy \(plan.template)") {
            for file in walk.structure + files where !isLeftOut(file.path) { try file.create(in: folder) }
        }
    }

    /// Returns the files of one node's folder.
    package func render(_ values: TemplateValues) throws(APIError) -> [NodeFile] {
        do {
            return try structure
                + template.render(values).map { file in
                    NodeFile(
                        path: file.path,
                        contents: file.contents,
                        mode: mode(of: file.path),
                        record: sources[file.path]?.record(of: file.contents)
                    )
                }
        } catch {
            throw APIError(.configuration, "\(name)/\(error)")
        }
    }

    private static func make(
        _ files: [TemplateFile],
        modes: [String: UInt32],
        _ name: String
    ) throws(APIError) -> TemplateFolder {
        do {
            let template = try NodeTemplate(files: files)
            let sources = files.filter { !NodeTemplate.isWrittenByNodes($0.outputPath) }
                .map { ($0.outputPath, Source(fingerprint: Fingerprint(of: $0.contents), isRendered: $0.isRendered)) }
            return TemplateFolder(
                name: name,
                template: template,
                modes: modes,
                sources: Dictionary(uniqueKeysWithValues: sources)
            )
        } catch {
            throw APIError(.configuration, "\(name)/\(error)")
        }
    }
}
