import Basics
import ControlAPI
import Glibc
import JSON
import Posix

/// Something that a ``Seal`` has kept a process from doing.
package struct SealRefusal: Equatable, Sendable {
    package enum Kind: String, Sendable {
        /// Writing to a file that exists.
        case change
        /// Deleting or renaming a file or a folder.
        case removal
        case newFile, newFolder
        case unixSocket
        /// Reaching a server of this machine over TCP or UDP.
        case localServer
        case remoteServer

        package var isWrite: Bool { [.change, .removal, .newFile, .newFolder].contains(self) }
    }

    package let kind: Kind
    /// A canonical path, an abstract name, or an address with its port.
    package let target: String
    /// Who has tried it, such as `node-2`.
    package let actor: String
    /// Whose socket it is, such as `postgres`; nil if that is unknown.
    package let owner: String?

    package init(_ kind: Kind, _ target: String, by actor: String, owner: String? = nil) {
        self.kind = kind
        self.target = target
        self.actor = actor
        self.owner = owner
    }

    /// What has to be open for the attempt to succeed. One new file is no reason to open the whole home folder.
    package var place: String {
        let folder = File.split(target).folder
        return kind == .removal || kind == .newFile && folder != Seal.home ? folder : target
    }

    /// Words such as `tried to reach localhost:5432 (postgres)`.
    package var attempt: String {
        let owner = owner.map { " (\(ReadableText.harmless($0)))" } ?? ""
        return "tried to \(kind.isWrite ? "write" : "reach") \(ReadableText.harmless(target))\(owner)"
    }
}

extension Seal {
    fileprivate static var home: String? { CurrentProcess.environment()["HOME"].map(Directory.resolved) }

    /// Returns the entry of `allow_outside` for a place, written so that it is right for other users of the project too.
    package func entry(for place: String) -> String {
        let directory = original ?? cluster
        if place.isWithin(directory) { return "." + place.dropFirst(directory.count) }
        guard let home = Self.home, home != "/", place.isWithin(home) else { return place }
        return "~" + place.dropFirst(home.count)
    }
}

/// Several processes answer the calls of sealed ones, and yet another reports. So the refusals meet in a file.
extension Seal {
    private static let limitInBytes = 16 << 20
    /// Tools keep such caches among their libraries, and Java its counters in /tmp. They work without them.
    private static let dispensableFolders = ["/__pycache__/", "/.cache/", "/hsperfdata_"]

    private var refusalsPath: String { "\(folder)/refusals" }

    package func record(_ refusal: SealRefusal) throws(SystemCallError) {
        let line: JSONValue = [
            "kind": .string(refusal.kind.rawValue), "target": .string(refusal.target),
            "actor": .string(refusal.actor), "owner": .optional(refusal.owner, JSONValue.string),
        ]
        try File.open(refusalsPath, .appending, mode: 0o600).writeAll(line.bytes() + [UInt8(ascii: "\n")])
    }

    /// Returns the recorded refusals, oldest first.
    package func refusals() -> [SealRefusal] {
        // The file exists only after a refusal, and its last line may be half written.
        let lines = ((try? File.read(refusalsPath, limitInBytes: Self.limitInBytes)) ?? []).split(
            separator: UInt8(ascii: "\n")
        )
        return lines.compactMap { line in
            guard let fields = try? FieldReader(parsing: line), let target = fields.json("target")?.string,
                let kind = fields.json("kind")?.string.flatMap(SealRefusal.Kind.init),
                let actor = fields.json("actor")?.string
            else { return nil }
            return SealRefusal(kind, target, by: actor, owner: fields.json("owner")?.string)
        }
    }

    /// Returns the refusal that a write to an absolute path meets; nil if it succeeds, or would fail without the seal too.
    ///
    /// - Parameter kind: what the write tries. A new file that exists already is changed instead.
    package func refusal(ofWriteTo path: String, _ kind: SealRefusal.Kind, by actor: String) -> SealRefusal? {
        let (parent, name) = File.split(path)
        // A removal changes a link itself, and not the file that it leads to.
        let actual = kind == .removal ? Directory.path(of: name, in: actualPath(of: parent)) : actualPath(of: path)
        guard isReadOnly(actual), !Self.dispensableFolders.contains(where: (actual + "/")[...].has) else { return nil }
        let exists = (try? FileInfo(at: actual)) != nil
        let kind = exists && kind == .newFile ? .change : kind
        guard exists == [.change, .removal].contains(kind),
            access(kind == .change ? actual : File.split(actual).folder, W_OK) == 0
        else { return nil }
        return SealRefusal(kind, actual, by: actor)
    }
}
