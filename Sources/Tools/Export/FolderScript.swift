import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// The shell script that fills an exported node's folder if its template is a list. It runs before each start.
///
/// The node's folder is a volume, which starts empty. In a container, the script takes the files from the image's working
/// directory, where the user's Dockerfile has put them. Under systemd, it takes them from the copy of the project. Like
/// `up --update`, it never replaces a file that the node has changed.
struct FolderScript: Equatable, Sendable {
    /// The folder in the node's folder that has each file as the node got it.
    private static let record = ".supervisor-given"

    /// `give TARGET SOURCE [OTHER_SOURCE]` copies a file or a folder.
    private static let copyFunction = """
        give() { [ -e "$2" ] || set -- "$1" "${3:-$2}"; \
        find -L "$2" -name node_modules -prune -o -type f -print | while IFS= read -r file; do \
        path=$1${file#"$2"}; own=./$path; given=\(record)/$path; \
        if [ -e "$own" ] && cmp -s "$file" "$given"; then continue; fi; \
        if [ ! -e "$own" ] || cmp -s "$own" "$given" || cmp -s "$own" "$file"; then \
        mkdir -p "${own%/*}" "${given%/*}"; cp -f "$file" "$given.new"; mv -f "$given.new" "$own"; cp -f "$file" "$given"; \
        fi; done; }
        """

    /// The node's working directory, which the script changes to.
    private let directory: String
    private var lines: [String] = []
    /// Whether the script copies files, and does not only create folders.
    private(set) var copiesFiles = false

    /// Returns nil unless the node's template is a list, or a folder that holds a validator.
    ///
    /// - Parameter directory: the node's absolute working directory in the export.
    init?(for node: NodeSettings, _ files: ProgramFiles, at place: Place, folder: String, directory: String) {
        guard let listing = files.listings[node.template] ?? files.listing(forValidatorOf: node) else { return nil }
        self.directory = directory
        let layout = Layout(directory: files.directory)
        // The image's working directory stands for that of the node, which may lie below the node's folder.
        let levels = directory.isWithin(folder) ? directory.dropFirst(folder.count).split(separator: "/").count : 0
        let image = "$PWD" + String(repeating: "/..", count: levels)

        /// Returns the words for the places in which the export may have a file of the project.
        func sources(of part: TemplateListing.Part) -> [String] {
            guard place.engine != .systemd else {
                let path = layout.name(of: part.source)
                return [ReadableText.forShell(path.hasPrefix("/") ? path : File.normalised("\(place.root)/\(path)"))]
            }
            // A draft puts /etc/app.conf at etc/app.conf. A bare folder such as `lib` would be the system's.
            let mayBeAbsolute = part.target.contains("/") || listing.files[part.target] != nil
            let target = ReadableText.forShell(part.target)
            if node.template.folder != nil {
                return ["\"$image\"/\(ReadableText.forShell(layout.name(of: part.source)))", "\"$image\"/\(target)"]
            }
            return ["\"$image\"/\(target)"] + (mayBeAbsolute ? ["/\(target)"] : [])
        }

        let links = node.templateLinks.map {
            TemplateListing.Part(source: File.normalised(layout.path(of: $0.source)), target: $0.target)
        }
        let linkedFolders = node.linkedFolders(in: layout)
        var folders = links.filter { linkedFolders.contains($0.source) }.map(\.target)
        for case .emptyFolder(let target) in node.template.entries { folders.append(target) }
        let linkedCode = links.filter { !linkedFolders.contains($0.source) || Self.holdsCode($0.source, layout) }
        let copies = (listing.parts + listing.missingParts + linkedCode).map { part in
            (["give", ReadableText.forShell(part.target)] + sources(of: part)).joined(separator: " ")
        }
        let dependencies = Self.dependencies(in: listing).map { part in
            let (source, target) = (sources(of: part)[0], ReadableText.forShell(part.target))
            return "if [ -e \(source) ] && [ ! -e \(target) ]; then ln -sfn \(source) \(target); fi"
        }
        copiesFiles = !copies.isEmpty
        lines = ["set -e"]
        if copiesFiles { lines += (place.engine == .systemd ? [] : ["image=\(image)"]) + [Self.copyFunction] }
        lines.append("cd \(ReadableText.forShell(folder))")
        if !folders.isEmpty { lines.append("mkdir -p " + folders.map(ReadableText.forShell).joined(separator: " ")) }
        lines += copies + (copiesFiles ? dependencies : [])
    }

    /// Returns a command that fills the folder, and then becomes another command in the node's working directory.
    func command(running command: [String]) -> [String] { Self.command(command, after: lines, in: directory) }

    /// Returns a command that runs a check in the node's working directory. Without the `cd`, a container would run
    /// the check in the image's working directory.
    func command(checking check: [String]) -> [String] { Self.command(check, after: [], in: directory) }

    private static func command(_ command: [String], after lines: [String], in directory: String) -> [String] {
        let last = "cd \(ReadableText.forShell(directory)) && exec \"$@\""
        return ["sh", "-c", (lines + [last]).joined(separator: "; "), "sh"] + command
    }

    private static func holdsCode(_ folder: String, _ layout: Layout) -> Bool {
        // A folder that is missing, unreadable or huge holds data.
        let files = (try? TemplateListing([.copy(source: folder, target: ".")], in: layout))?.files ?? [:]
        return files.keys.contains { NameHint($0) == .code }
    }

    /// Returns the installed dependencies. The image has a `node_modules` even if the user's machine has none.
    private static func dependencies(in listing: TemplateListing) -> [TemplateListing.Part] {
        var all = listing.dependencies
        for (target, file) in listing.files where File.split(target).name == "package.json" {
            all[target.dropLast("package.json".count) + "node_modules"] =
                File.split(file.source).folder + "/node_modules"
        }
        return all.sorted(on: \.key).map { TemplateListing.Part(source: $1, target: $0) }
    }
}

extension ProgramFiles {
    /// Returns the files of a template folder that a node's validator may need: all but the node's own settings and pool,
    /// and those with placeholders. Returns nil if there are none.
    func listing(forValidatorOf node: NodeSettings) -> TemplateListing? {
        guard node.validator != nil, let folder = node.template.folder, let template = templates[node.template] else {
            return nil
        }
        let layout = Layout(directory: directory)
        let paths = template.outputPaths.subtracting([".env", "known-peers.json", "transactions.json"]).sorted()
            .filter { (try? FileInfo(at: layout.path(of: "\(folder)/\($0)"))) != nil }
        if paths.isEmpty { return nil }
        // The export has read these files a moment ago, as a template.
        return try? TemplateListing(paths.map { .copy(source: "\(folder)/\($0)", target: $0) }, in: layout)
    }
}
