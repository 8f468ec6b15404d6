import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Glibc
import HuntStories
import Inspect
import Posix
import Supervision

/// A story in the user's project, with the page and the history of a life.
struct StoryFile {
    private static let suffix = ".story"
    private static let maxBytes = 1 << 20

    let path: String
    /// The shortest name by which `hunt again` finds the story.
    let argument: String
    /// The path of the evidence, without its endings. It is in the folder hunt, wherever the story is.
    private var base: String

    var pagePath: String { "\(base).html" }
    var historyPath: String { "\(base).json" }
    var folders: KeptFolders { KeptFolders(path: base + Layout.suffixOfKeptFolders) }

    /// - Parameters:
    ///   - name: `1` for hunt/1.story, or the path of a story.
    ///   - others: the story arguments of `hunt again`, which we need to detect two stories with the same file name.
    init(_ name: String, in layout: Layout, among others: ArraySlice<String> = []) {
        let folder = Self.folder(in: layout)
        path = name.hasSuffix(Self.suffix) || name.contains("/") ? name : "\(folder)/\(name)\(Self.suffix)"
        let stem = Self.stem(of: path)
        let namesake = "\(folder)/\(stem)\(Self.suffix)"
        argument = path == namesake ? stem : path
        // A story from another folder gets a suffix if it would otherwise overwrite another story's evidence.
        let resolved = Directory.resolved(path)
        let isTaken =
            (try? FileInfo(at: namesake)) != nil || others.contains { $0 != name && Self.stem(of: $0) == stem }
        let needsSuffix = isTaken && resolved != Directory.resolved(namesake)
        base = "\(folder)/\(stem)" + (needsSuffix ? "-\(String(resolved.stableHash, radix: 16).suffix(6))" : "")
    }

    /// Returns a copy that saves its evidence under unused file names, such as `1.2.html`. The existing files are kept,
    /// because they may show a rare failure or hold the user's notes.
    func withUnusedNames() -> StoryFile {
        var file = self
        var number = 1
        while [file.pagePath, file.historyPath, file.folders.path].contains(where: { (try? FileInfo(at: $0)) != nil }) {
            number += 1
            file.base = "\(base).\(number)"
        }
        return file
    }

    private static func stem(of path: String) -> String { File.split(path).name.replacing(suffix, with: "") }

    /// A path in hunt.yaml begins in that file's folder. A bare name is looked for there too, and then in the folder hunt.
    init(namedInPlan name: String, in layout: Layout) {
        let folder = Self.folder(in: layout)
        let path = folder == "hunt" ? name : layout.path(of: name)
        let isPath = name.contains("/") || name.hasSuffix(Self.suffix) && (try? FileInfo(at: path)) != nil
        self.init(isPath ? path : name.replacing(Self.suffix, with: ""), in: layout)
    }

    /// Relative, if the user stands in the cluster's directory.
    static func folder(in layout: Layout) -> String {
        (try? Directory.canonicalPath(".")) == layout.directory ? "hunt" : "\(layout.directory)/hunt"
    }

    static func all(in layout: Layout) throws(Failure) -> [StoryFile] {
        try names(in: layout).filter { $0.hasSuffix(suffix) && !$0.hasPrefix(".") }.sorted(by: String.areInNumberOrder)
            .map { StoryFile("\(folder(in: layout))/\($0)", in: layout) }
    }

    /// Saves a story under a number that no file has.
    static func create(_ story: Story, in layout: Layout) throws(Failure) -> StoryFile {
        let highest = try names(in: layout).compactMap { UInt32($0.prefix { $0 != "." }) }.max() ?? 0
        let file = StoryFile("\(Int(highest) + 1)", in: layout)
        try reporting(Directory.createParents(of: file.path))
        try reporting(File.create(file.path, with: Array(story.text(comments: []).utf8)))
        return file
    }

    private static func names(in layout: Layout) throws(Failure) -> [String] {
        let folder = folder(in: layout)
        return try reporting(FileInfo.ifExists(at: folder)) == nil ? [] : try reporting(Directory.list(folder))
    }

    func load(roles: [String], jobs: [NodeName: String]) throws(Failure) -> (Story, StoryMemory) {
        guard try reporting(FileInfo.ifExists(at: path)) != nil else {
            throw Failure(.usage, "there is no story \(path)", advice: "Run all stories with: supervisor hunt again")
        }
        let text = try text()
        do {
            return (try Story(parsing: text, roles: roles, jobs: jobs), try StoryMemory(parsing: text))
        } catch {
            throw Failure(.configuration, "\(path):\(error.line): \(error.message)")
        }
    }

    private func text() throws(Failure) -> String {
        String(decoding: TextDecoder.decode(try reporting(File.read(path, limitInBytes: Self.maxBytes))), as: UTF8.self)
    }

    func save(_ story: Story, _ evidence: Evidence) throws(Failure) {
        try reporting(File.replace(path, with: Array(story.text(comments: evidence.comments).utf8)))
        try save(evidence)
    }

    /// Stores what a hunt has learnt in the story's file, which may be a link to the user's own.
    func save(_ memory: StoryMemory) throws(Failure) {
        let before = try text()
        guard case let after = memory.written(into: before), after != before else { return }
        try reporting(File.replace(Directory.resolved(path), with: Array(after.utf8)))
    }

    /// Deletes the files of a finding that is withdrawn.
    func delete() throws(Failure) {
        for file in [path, pagePath, historyPath] { _ = try reporting(File.remove(file)) }
        _ = try reporting(folders.delete())
        // This fails, as it should, if the folder holds anything else.
        _ = rmdir(File.split(path).folder)
    }

    func save(_ evidence: Evidence) throws(Failure) {
        try reporting(Directory.createParents(of: historyPath))
        let history = evidence.secrets.masked(document: evidence.history)
        try reporting(File.replace(historyPath, with: history.bytes(.pretty)))
        try RunFile.replace(pagePath, withFinding: evidence.run, masking: evidence.secrets)
    }
}
