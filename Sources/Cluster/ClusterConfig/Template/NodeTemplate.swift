import Basics

// How the texts of a template become those of one node.
//
//     NodeTemplate       holds the files, and renders them for a node; DefaultTemplate is the built-in one
//     TemplateRenderer   finds the placeholders in a text
//     TemplateValues     gives their values for the node; NodeList defines those that list other nodes
//     ExpansionBudget    limits how much text they insert

/// The files of a template that differ from node to node.
package struct NodeTemplate: Equatable, Sendable {
    /// The file in a node's folder that identifies it as made by the supervisor.
    package static let idFile = ".supervisor-id"
    /// The file in a node's folder that says what was copied from the template.
    package static let filesRecord = ".supervisor-files"
    /// The folder in a node's folder that holds the results of the hook `init`.
    package static let initRecord = ".supervisor-init"
    package static let settingsFile = ".env"

    private let files: [TemplateFile]
    /// The paths of the files in every node's folder.
    package let outputPaths: Set<String>

    /// - Parameter copied: the paths of the template's other files, which are the same in every node.
    /// - Throws: if two files would get the same name in the node's folder, if a path leads out of it, or if the supervisor
    ///   writes to that path itself.
    package init(files: [TemplateFile], besides copied: [String] = []) throws(TemplateError) {
        let hasSettings = files.contains { $0.outputPath == Self.settingsFile }
        let added = hasSettings ? [] : [TemplateFile(path: Self.settingsFile, contents: [])]
        self.files = (files + added).sorted(on: \.path)
        var origins = PathMap<String>()
        for file in copied.map({ TemplateFile(path: $0, contents: [], isVerbatim: true) }) + self.files {
            try Self.checkPath(of: file)
            if let other = origins[file.outputPath] {
                let message = "becomes \(file.outputPath), and so does \(other); keep one of them"
                throw TemplateError(file: file.path, message: message)
            }
            origins[file.outputPath] = file.path
        }
        outputPaths = Set(origins.paths)
    }

    /// Returns the files of one node's folder, and sets `PORT` in its `.env` to the node's port.
    ///
    /// While the node awaits its id, the files with ids are only checked. Its `.env` is there, with empty ids.
    /// - Throws: if a placeholder is wrong.
    package func render(_ values: TemplateValues) throws(TemplateError) -> [TemplateFile] {
        var output: [TemplateFile] = []
        for file in files {
            var contents = file.isRendered ? try Self.rendered(file, values: values) : file.contents
            if file.outputPath == Self.settingsFile {
                contents = DotEnv.setting("PORT", to: String(values.node.port), in: contents)
            } else if values.node.awaitsID, Self.usesIDs(file, values) {
                continue
            }
            output.append(TemplateFile(path: file.outputPath, contents: contents))
        }
        return output
    }

    /// Returns the paths in a node's folder of the files that contain ids.
    package func pathsWithIDs(_ values: TemplateValues) -> [String] {
        files.filter { Self.usesIDs($0, values) }.map(\.outputPath)
    }

    /// Returns the paths of the files that a node lacks while it awaits its id.
    package func pathsHeldBack(_ values: TemplateValues) -> [String] {
        pathsWithIDs(values).filter { $0 != Self.settingsFile }
    }

    private static func usesIDs(_ file: TemplateFile, _ values: TemplateValues) -> Bool {
        file.isRendered && values.usesIDs(String(decoding: TextDecoder.decode(file.contents), as: UTF8.self))
    }

    private static func rendered(_ file: TemplateFile, values: TemplateValues) throws(TemplateError) -> [UInt8] {
        var contents = TextDecoder.decode(file.contents, keepingLineEnds: true)
        // Linux would take a carriage return in the `#!` line for a part of the interpreter's name.
        if contents.starts(with: "#!".utf8), contents.first(where: "\r\n".utf8.contains) == UInt8(ascii: "\r") {
            contents = TextDecoder.decode(contents)
        }
        guard let text = String(validating: contents, as: UTF8.self) else {
            throw TemplateError(
                file: file.path,
                message: "is not valid UTF-8; save it as UTF-8, since only text can have placeholders"
            )
        }
        var values = values
        values.isInScript = text.hasPrefix("#!") || file.outputPath.hasSuffix(".sh")
        return Array(try TemplateRenderer.render(text, values: values, file: file.path).utf8)
    }

    /// Whether nodes write the file themselves, so that a change of the template never replaces it.
    package static func isWrittenByNodes(_ path: String) -> Bool { path == "transactions.json" || isLog(path) }

    /// Whether the supervisor writes the node's output to a file of this name, has rotated it there, or has noted there when
    /// it grew.
    package static func isLog(_ path: String) -> Bool {
        // The first test is only for speed. It runs for each file of a template.
        (path.hasPrefix("node.") || path.hasPrefix(".")) && isFile(path, ofLog: "node.log")
    }

    /// Whether the path is such a file for a log of any name. `node.log.20260131` is the user's, since rotation never
    /// reaches so high a number.
    package static func isFile(_ name: String, ofLog log: String) -> Bool {
        if [log, "\(log).part", ".\(log).times"].contains(name) { return true }
        if name.hasPrefix("..\(log).times.") { return name.hasSuffix(".tmp") }
        guard name.hasPrefix("\(log)."), let number = Int(name.dropFirst(log.count + 1)) else { return false }
        return (1...ConfigLimits.rotatedLogs.upperBound).contains(number) && name == "\(log).\(number)"
    }

    private static func checkPath(of file: TemplateFile) throws(TemplateError) {
        let parts = file.outputPath.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map(Substring.init)
        guard parts.allSatisfy({ !$0.isEmpty && $0 != "." && $0 != ".." }), !file.path.utf8.contains(0) else {
            throw TemplateError(file: file.path, message: "is not a path inside the node's folder")
        }
        if isLog(file.outputPath) {
            throw TemplateError(file: file.path, message: "is where the node's log goes; choose another name")
        }
        if [idFile, filesRecord].contains(file.outputPath) || parts[0] == initRecord {
            throw TemplateError(
                file: parts[0] == initRecord ? initRecord : file.path,
                message: "belongs to the node that this template was copied from; delete it"
            )
        }
    }
}

/// A file of a template or of a node's folder.
package struct TemplateFile: Equatable, Sendable {
    package static let ending = ".template"

    /// The path in the folder, separated by `/`.
    package var path: String
    package var contents: [UInt8]
    /// Whether the file has placeholders to replace.
    package let isRendered: Bool

    /// - Parameter isVerbatim: true for a file of the user's project. Its name may end with `.template` for other tools.
    package init(path: String, contents: [UInt8], isVerbatim: Bool = false) {
        self.path = path
        self.contents = contents
        isRendered = !isVerbatim && path.hasSuffix(Self.ending)
    }

    /// The path of the file in the nodes' folders.
    package var outputPath: String { isRendered ? String(path.dropLast(Self.ending.count)) : path }
}

/// An error in a file of the template.
package struct TemplateError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The path of the file in the template.
    package var file: String
    /// The line, counted from 1; nil if the error concerns the whole file.
    package var line: Int?
    /// The column, counted from 1 in Unicode scalars; nil if the error concerns the whole line.
    package var column: Int?
    package var message: String

    package init(file: String, line: Int? = nil, column: Int? = nil, message: String) {
        self.file = file
        self.line = line
        self.column = column
        self.message = message
    }

    /// `file:line:column: message`.
    package var description: String {
        let place = [line, column].compactMap { $0.map { ":\($0)" } }.joined()
        return "\(file)\(place): \(message)"
    }
}
