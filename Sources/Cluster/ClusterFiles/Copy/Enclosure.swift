import ControlAPI
import Hashing
import JSON
import Posix

// `hunt`, `check` and `run` start the program in a copy, which must neither change the original nor outlive the command.
//
//     CopyContents   decides which of the user's files are copied, and which are only linked; UserData knows their kinds
//     Enclosure      starts each process of the copy behind a write barrier, with paths that lead into the copy
//     CopyBaseline   puts the copied files back before each life
//     RefusedWrite   finds a write that the barrier has refused, and says what to do about it
//
// A temporary folder holds it all. `mesh/home/ada/raft` in it is the copy of /home/ada/raft, and `snapshot/home/ada/raft`
// has the same files, which nothing changes.

/// Keeps the processes of a copy from writing to the user's files. The command creates the enclosure and saves
/// its description; the copy's daemon builds the same enclosure from that file.
package struct Enclosure: Sendable {
    private static let fileName = "enclosure.json"
    private static let limitInBytes = 16 << 20
    private static let coverageVariable = "COVERAGE_PROCESS_CONFIG"

    /// The temporary folder.
    package let root: String
    /// The user's files and folders that have a copy.
    package let originals: [String]
    /// Their names that lead through symbolic links, each with its canonical path.
    private let aliases: [String: String]
    /// Nil if this system offers no protection.
    package private(set) var barrier: WriteBarrier?
    /// A port of the machine that stays closed for the copy's own loopback; nil if it has none.
    package let loopbackPort: UInt16?
    /// Whether the command of `run` is a member of the network.
    package let hasClient: Bool

    /// The folder that stands for `/` in the copy.
    package var mirror: String { "\(root)/mesh" }
    package var snapshot: String { "\(root)/snapshot" }
    /// The processes' TMPDIR, if the barrier refuses new files in the usual one.
    package var temporaryFolder: String { "\(root)/tmp" }
    /// Their XDG_CACHE_HOME, if the usual one does not exist and cannot be made.
    var cacheFolder: String { "\(temporaryFolder)/.cache" }

    /// Makes the best barrier that this system offers, and describes it in `root` for the daemon.
    package init(in root: String, around contents: CopyContents, loopbackPort: UInt16? = nil, hasClient: Bool = false)
        throws(SystemCallError)
    {
        self.hasClient = hasClient
        self.loopbackPort = loopbackPort
        self.root = root
        originals = contents.originals
        aliases = contents.aliases
        let writable = contents.shared + (originals.contains(where: root.isWithin) ? [root] : [])
        barrier = (originals.isEmpty ? [] : WriteBarrier.Kind.allCases).lazy.compactMap { [originals] in
            // Any error means that this system lacks this kind of barrier. The command warns the user if no kind works.
            try? WriteBarrier($0, protecting: originals, except: writable)
        }.first { _ in true }
        let description: JSONValue = [
            "originals": .array(originals.map(JSONValue.string)), "writable": .array(writable.map(JSONValue.string)),
            "aliases": .array(aliases.map { [.string($0.key), .string($0.value)] }),
            "barrier": .optional(barrier?.kind.rawValue, JSONValue.string),
            "loopback": .optional(loopbackPort, JSONValue.integer), "client": .bool(hasClient),
        ]
        try File.create("\(root)/\(Self.fileName)", with: description.bytes(), mode: 0o600)
        try Directory.create(temporaryFolder)
        if TemporaryRoot.admitsOtherUsers { try File.setMode(of: temporaryFolder, to: 0o1777) }
    }

    /// Makes the same barrier as the command has made.
    package init(describedIn root: String) throws(SystemCallError) {
        let path = "\(root)/\(Self.fileName)"
        let fields = try? FieldReader(parsing: try File.read(path, limitInBytes: Self.limitInBytes))
        guard let originals = try? fields?.strings("originals"), let writable = try? fields?.strings("writable"),
            let pairs = try? fields?.lists("aliases")
        else {
            throw .damaged(path)
        }
        self.root = root
        self.originals = originals
        aliases = pairs.reduce(into: [:]) { $0[$1.first ?? ""] = $1.last }
        loopbackPort = (try? fields?.integer("loopback")).flatMap(UInt16.init(exactly:))
        hasClient = fields?.json("client")?.bool == true
        let kind = fields?.json("barrier")?.string.flatMap(WriteBarrier.Kind.init)
        barrier = try kind.map { kind throws(SystemCallError) in
            try WriteBarrier(kind, protecting: originals, except: writable)
        }
    }

    /// Returns an enclosure that protects only some entries of a folder, so that new files can be made beside them.
    /// Returns this one where the system cannot tell the two apart.
    ///
    /// - Parameter entries: canonical paths.
    package func protecting(only entries: [String], in folder: String) -> Enclosure {
        guard let barrier, barrier.kind == .mounts, originals.contains(folder) else { return self }
        var wider = self
        let protected = originals.filter { $0 != folder } + entries
        // An entry may be gone by now, or they may be more than the kernel allows mounts.
        wider.barrier = (try? WriteBarrier(.mounts, protecting: protected, except: barrier.writable)) ?? barrier
        return wider
    }

    /// Changes a request so that its process belongs to the copy.
    package func enclose(_ request: inout SpawnRequest) {
        request.barrier = barrier
        request.endsWithParent = true
        request.command = redirected(request.command)
        request.workingDirectory = redirected(request.workingDirectory)
        request.arguments = request.arguments.map(redirected)
        request.environment = request.environment.mapValues(redirected)
        // coverage.py passes its settings on as JSON in base64, with absolute paths.
        if let settings = request.environment[Self.coverageVariable].flatMap({ Base64.decode($0) }) {
            let text = redirected(String(decoding: settings, as: UTF8.self))
            request.environment[Self.coverageVariable] = Base64.encode(Array(text.utf8))
        }
        guard let barrier else { return }
        if barrier.refusesNewFiles(in: Directory.resolved(request.environment["TMPDIR"] ?? "/tmp")) {
            request.environment["TMPDIR"] = temporaryFolder
        }
        // A compiler that has never run has to create its cache.
        if let cache = request.environment["XDG_CACHE_HOME"] ?? request.environment["HOME"].map({ "\($0)/.cache" }),
            (try? FileInfo(at: cache)) == nil, barrier.refusesNewFiles(in: File.split(Directory.resolved(cache)).folder)
        {
            request.environment["XDG_CACHE_HOME"] = cacheFolder
        }
    }

    /// Returns the text with the paths of originals, such as `${PWD}/data` gives, replaced by those of their copies.
    package func redirected(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "/")) else { return text }
        let names = originals.filter { $0 != "/" }.map { ($0, $0) } + aliases.map { ($0.key, $0.value) }
        var result: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.first {
            let mayBegin = byte == UInt8(ascii: "/") && Self.endsBeforePath(result) && !Self.begins(rest, with: root)
            if mayBegin, let (written, canonical) = names.first(where: { Self.begins(rest, with: $0.0) }) {
                result += (mirror + canonical).utf8
                rest = rest.dropFirst(written.utf8.count)
            } else {
                result.append(rest.removeFirst())
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// Whether a slash after this text begins a path. After `$(pwd)`, `${URL}` or `"$URL"` it continues one.
    private static func endsBeforePath(_ text: [UInt8]) -> Bool {
        // In `http://app` the slash begins a host name.
        if text.suffix(2).elementsEqual(":/".utf8) { return false }
        let word = text.reversed().drop { "'\"".utf8.contains($0) }
        return word.first.map { $0 <= UInt8(ascii: " ") || "/:=,;<>([{|&@".utf8.contains($0) } ?? true
    }

    private static func begins(_ text: ArraySlice<UInt8>, with path: String) -> Bool {
        guard text.starts(with: path.utf8) else { return false }
        let next = text.dropFirst(path.utf8.count).first
        return next.map { $0 <= UInt8(ascii: " ") || "/:,;'\"`<>)]}|&".utf8.contains($0) } ?? true
    }
}
