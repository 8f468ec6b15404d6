import ControlAPI
import Hashing
import JSON
import Posix

// `hunt`, `check` and `run` start the program in a copy, which must neither change the original nor outlive the command.
//
//     CopyContents   decides which of the user's files are copied, and which are only linked; UserData knows their kinds
//     Enclosure      starts each process of the copy in a Seal, with paths that lead into the copy
//     CopyBaseline   puts the copied files back before each life
//     RefusedWrite   finds a refused write in what a program has printed
//
// A temporary folder holds it all. `mesh/home/ada/raft` in it is the copy of /home/ada/raft, and `snapshot/home/ada/raft`
// has the same files, which nothing changes.

/// Keeps the processes of a copy within it. The command creates the enclosure and saves its description; the copy's
/// daemon builds the same enclosure from that file.
package struct Enclosure: Codable, Sendable {
    /// Each process makes its own barrier.
    private enum CodingKeys: CodingKey { case root, originals, aliases, seal, loopbackPort, hasClient }

    private static let fileName = "enclosure.json"
    private static let limitInBytes = 16 << 20
    private static let coverageVariable = "COVERAGE_PROCESS_CONFIG"

    /// The temporary folder.
    package let root: String
    /// The user's files and folders that have a copy.
    package let originals: [String]
    /// Their names that lead through symbolic links, each with its canonical path.
    private let aliases: [String: String]
    /// Nil for `maelstrom test`, whose nodes write where Maelstrom's do.
    package private(set) var seal: Seal?
    private var barrier: WriteBarrier?
    /// A port of the machine that stays closed for the copy's own loopback; nil if it has none.
    package let loopbackPort: UInt16?
    /// Whether the command of `run` is a member of the network.
    package let hasClient: Bool

    /// The folder that stands for `/` in the copy.
    package var mirror: String { "\(root)/mesh" }
    package var snapshot: String { "\(root)/snapshot" }

    /// Makes the seal, and describes it in `root` for the daemon.
    ///
    /// - Parameter tester: the process whose servers the nodes may reach; nil to make no seal.
    package init(
        in root: String,
        around contents: CopyContents,
        testedBy tester: Int32?,
        loopbackPort: UInt16? = nil,
        hasClient: Bool = false
    ) throws(SystemCallError) {
        self.hasClient = hasClient
        self.loopbackPort = loopbackPort
        self.root = root
        originals = contents.originals
        aliases = contents.aliases
        if let tester {
            (seal, barrier) = try Seal.make(
                in: root,
                around: File.normalised(mirror + contents.layout.directory),
                copyOf: contents.layout.directory,
                testedBy: tester,
                opening: contents.openings,
                contents.surroundings
            )
        }
        try File.create("\(root)/\(Self.fileName)", with: encoded.bytes(), mode: 0o600)
    }

    /// Makes the same enclosure as the command has made.
    package init(describedIn root: String) throws(SystemCallError) {
        let path = "\(root)/\(Self.fileName)"
        let bytes = try File.read(path, limitInBytes: Self.limitInBytes)
        do {
            try self.init(decodingText: bytes)
        } catch {
            throw .damaged(path)
        }
        barrier = try seal?.makeBarrier()
    }

    /// Changes a request so that its process belongs to the copy.
    package func enclose(_ request: inout SpawnRequest) {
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
        seal?.close(around: &request, with: barrier)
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
