import ClusterConfig
import ControlAPI
import JSON
import Posix

// `hunt` and `check` run the user's program in a copy, which must neither change the original nor outlive the command.
//
//     CopyContents   decides which of the user's files are copied, and which are only linked
//     Enclosure      starts each process of the copy behind a write barrier, with paths that lead into the copy
//     CopyBaseline   puts the copied files back before each life
//     RefusedWrite   finds a write that the barrier has refused, and says what to do about it
//
// A temporary folder holds it all. `mesh/home/ada/raft` in it is the copy of /home/ada/raft, and `snapshot/home/ada/raft`
// has the same files, which nothing changes.

/// Keeps the processes of a copy away from the user's own files. The command makes it, and the daemon loads it.
package struct Enclosure: Sendable {
    private static let fileName = "enclosure.json"
    private static let limitInBytes = 16 << 20

    /// The temporary folder.
    package let root: String
    /// The user's files and folders that have a copy.
    package let originals: [String]
    /// Nil if this system offers no protection.
    package let barrier: WriteBarrier?

    /// The folder that stands for `/` in the copy.
    package var mirror: String { "\(root)/mesh" }
    package var snapshot: String { "\(root)/snapshot" }
    /// The processes' TMPDIR, if the barrier refuses new files in the usual one.
    package var temporaryFolder: String { "\(root)/tmp" }

    /// Makes the best barrier that this system offers, and describes it in `root` for the daemon.
    package init(in root: String, around contents: CopyContents) throws(SystemCallError) {
        self.root = root
        originals = contents.originals
        let writable = contents.shared + (originals.contains(where: root.isWithin) ? [root] : [])
        barrier = WriteBarrier.Kind.allCases.lazy.compactMap { [originals] in
            // Each system refuses in its own way. The user is told if no kind is left.
            try? WriteBarrier($0, protecting: originals, except: writable)
        }.first { _ in true }
        let description: JSONValue = [
            "originals": .array(originals.map(JSONValue.string)), "writable": .array(writable.map(JSONValue.string)),
            "barrier": .optional(barrier?.kind.rawValue, JSONValue.string),
        ]
        try File.create("\(root)/\(Self.fileName)", with: description.bytes())
        try Directory.create(temporaryFolder)
    }

    /// Makes the same barrier as the command has made.
    package init(describedIn root: String) throws(SystemCallError) {
        let path = "\(root)/\(Self.fileName)"
        let fields = try? FieldReader(parsing: try File.read(path, limitInBytes: Self.limitInBytes))
        guard let originals = try? fields?.strings("originals"), let writable = try? fields?.strings("writable") else {
            throw .damaged(path)
        }
        self.root = root
        self.originals = originals
        let kind = fields?.json("barrier")?.string.flatMap(WriteBarrier.Kind.init)
        barrier = try kind.map { kind throws(SystemCallError) in
            try WriteBarrier(kind, protecting: originals, except: writable)
        }
    }

    /// Changes a request so that its process belongs to the copy.
    package func enclose(_ request: inout SpawnRequest) {
        request.barrier = barrier
        request.endsWithParent = true
        request.command = redirected(request.command)
        request.arguments = request.arguments.map(redirected)
        request.environment = request.environment.mapValues(redirected)
        guard let barrier else { return }
        if barrier.refusesNewFiles(in: Directory.resolved(request.environment["TMPDIR"] ?? "/tmp")) {
            request.environment["TMPDIR"] = temporaryFolder
        }
        // A compiler that has never run has to create its cache.
        if let cache = request.environment["XDG_CACHE_HOME"] ?? request.environment["HOME"].map({ "\($0)/.cache" }),
            (try? FileInfo(at: cache)) == nil, barrier.refusesNewFiles(in: File.split(Directory.resolved(cache)).folder)
        {
            request.environment["XDG_CACHE_HOME"] = "\(temporaryFolder)/.cache"
        }
    }

    /// Returns the text with the paths of originals, such as `${PWD}/data` gives, replaced by those of their copies.
    package func redirected(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "/")) else { return text }
        let bytes = Array(text.utf8)
        var result: [UInt8] = []
        for index in bytes.indices {
            let isStart = bytes[index] == UInt8(ascii: "/") && (index == 0 || !Self.isPartOfName(bytes[index - 1]))
            if isStart, !Self.has(root, at: index, in: bytes),
                originals.contains(where: { $0 != "/" && Self.has($0, at: index, in: bytes) })
            {
                result += mirror.utf8
            }
            result.append(bytes[index])
        }
        return String(decoding: result, as: UTF8.self)
    }

    private static func has(_ path: String, at index: Int, in text: [UInt8]) -> Bool {
        let end = index + path.utf8.count
        return text[index...].starts(with: path.utf8) && (end == text.count || !isPartOfName(text[end]))
    }

    private static func isPartOfName(_ byte: UInt8) -> Bool {
        byte > UInt8(ascii: " ") && !"/:=,;'\"`<>()[]{}|&@".utf8.contains(byte)
    }
}
