import Foundation
import Gossip
import Posix
import TestSupport
import Testing

@testable import BuiltInNode

@Suite struct PoolLoaderTests {
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
    }

    private static func makeNode() -> GossipNode {
        let identity = NodeIdentity(id: "node-1", incarnation: 1)
        return GossipNode(GossipNode.Settings(identity: identity, address: nil, knownPeers: []), seed: 1)
    }

    /// Loads the folder's pool; returns how many transactions it holds and what was mended.
    private func load() throws -> (count: Int, repair: String?) {
        try Self.load(in: folder)
    }

    private static func load(in folder: TemporaryFolder) throws -> (count: Int, repair: String?) {
        let path = folder.path + "/transactions.json"
        var node = makeNode()
        let loaded = try PoolLoader(path: path).load(into: &node)
        #expect(loaded.file.failure == nil)
        let repair = loaded.repair?.description
        // Close the file and wait for its lock to go, so that the test can load the pool again.
        _ = consume loaded
        try #require(try isEventuallyUnlocked(path))
        return (node.pool.count, repair)
    }

    @Test func missingFileIsMade() throws {
        #expect(try load().count == 0)
        #expect(try folder.text("transactions.json") == "[]\n")
    }

    /// The file may lie on a disk that is not mounted yet, and hold transactions.
    @Test func aLinkToAMissingFileIsLeftAlone() throws {
        let other = try TemporaryFolder()
        try #require(symlink("\(other.path)/pool", "\(folder.path)/transactions.json") == 0)
        #expect { try load() } throws: { "\($0)".contains("is a link to a file that is not there") }
        try other.write("pool", "[\n{\"a\":1}\n]\n")
        #expect(try load().count == 1)
    }

    @Test func aLinkedFileIsRewrittenInItsPlace() throws {
        let other = try TemporaryFolder()
        try #require(symlink("\(other.path)/pool", "\(folder.path)/transactions.json") == 0)
        try other.write("pool", "[{\"a\":1}, {\"a\":2}]")
        #expect(try load().repair?.contains("rewrote 2 transactions") == true)
        #expect(try other.text("pool") == "[\n{\"a\":1},\n{\"a\":2}\n]\n")
    }

    @Test(arguments: ["[]", "[]\n"])
    func anEmptyPoolNeedsNoRepair(_ text: String) throws {
        try folder.write("transactions.json", text)
        let loaded = try load()
        #expect(loaded.count == 0 && loaded.repair == nil)
        #expect(try folder.names() == ["transactions.json"])
    }

    @Test func tornLastLineIsRemovedAndKept() throws {
        try folder.write("transactions.json", "[\n{\"a\":1},\n{\"b\":")
        let loaded = try load()
        #expect(loaded.count == 1)
        #expect(loaded.repair?.contains("removed 5 bytes of a torn last line") == true)
        #expect(try folder.text("transactions.json") == "[\n{\"a\":1}\n]\n")
        #expect(try keptText(in: folder) == "{\"b\":")
    }

    /// What the loader has kept of a torn line; nil where nothing was torn.
    private func keptText(in folder: TemporaryFolder) throws -> String? {
        try folder.names().first { $0 != "transactions.json" }.map(folder.text)
    }

    /// The limit on the size of files stands for a full disk: there is no room for the torn line, nor for the pool once more.
    @Test func tornLastLineIsRemovedWithoutRoomToKeepIt() async {
        await #expect(processExitsWith: .success) {
            CurrentProcess.ignoreFileSizeLimits()
            let folder = try TemporaryFolder()
            let torn = "{\"b\":\"" + String(repeating: "x", count: 5_000)
            try folder.write("transactions.json", "[\n{\"a\":1},\n" + torn)
            var limit = rlimit(rlim_cur: 100, rlim_max: rlim_t.max)
            setrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit)

            let loaded = try PoolLoaderTests.load(in: folder)
            #expect(loaded.count == 1)
            #expect(loaded.repair?.contains("removed \(torn.count) bytes of a torn last line, which could not") == true)
            #expect(try folder.text("transactions.json") == "[\n{\"a\":1}\n]\n")
            #expect(try folder.names() == ["transactions.json"])
        }
    }

    /// Nothing of a transaction is removed, and nobody is told so.
    @Test(arguments: ["", ",", ",]\n", ",\n", ",\n\n", "]\n", ",\n]\n", "\n", "\n]  ", "\n]  \n"])
    func wrongEndBehindAWholeLineIsWrittenAnew(_ end: String) throws {
        try folder.write("transactions.json", "[\n{\"a\":1}" + end)
        let loaded = try load()
        #expect(loaded.count == 1 && loaded.repair?.contains("the end of the array") == true)
        #expect(try folder.text("transactions.json") == "[\n{\"a\":1}\n]\n")
        #expect(try load().repair == nil)
        #expect(try folder.names() == ["transactions.json"])
    }

    /// The file had grown, and the disk did not have its new content yet when the power failed.
    @Test(arguments: ["", ",\n", "\n]\n", ",\n{\"b\":"], ["", "]\n", "\n]\n"])
    func zerosAtTheEndAreRemoved(before: String, after: String) throws {
        let spansPieces = isFullRun || (before.isEmpty && after.isEmpty)
        let zeros = String(repeating: "\0", count: (spansPieces ? PoolLines.pieceBytes : 0) + 5_000)
        try folder.write("transactions.json", "[\n{\"a\":1}" + before + zeros + after)
        let loaded = try load()
        #expect(loaded.count == 1 && loaded.repair != nil)
        #expect(try folder.text("transactions.json") == "[\n{\"a\":1}\n]\n")
        #expect(try keptText(in: folder) == (before.hasSuffix(":") ? "{\"b\":" : nil))
        #expect(try load().repair == nil)
    }

    @Test(arguments: ["[]\n", "[\n"]) func zerosBehindAnEmptyArrayAreRemoved(_ start: String) throws {
        try folder.write("transactions.json", start + String(repeating: "\0", count: 5_000))
        #expect(try load().count == 0)
        #expect(try folder.text("transactions.json") == "[]\n")
    }

    /// As the recovery of an empty pool leaves it when it is killed.
    @Test func blanksBehindAnEmptyArrayAreRemoved() throws {
        try folder.write("transactions.json", "[\n]   \n")
        #expect(try load().repair?.contains("the end of the array") == true)
        #expect(try folder.text("transactions.json") == "[]\n")
        #expect(try folder.names() == ["transactions.json"])
    }

    /// As editors leave it that take the last newline away.
    @Test func endWithoutItsNewlineIsNoDamage() throws {
        try folder.write("transactions.json", "[\n{\"a\":1}\n]")
        let loaded = try load()
        #expect(loaded.count == 1 && loaded.repair == nil)
        #expect(try folder.names() == ["transactions.json"])
    }

    /// Whatever byte a file is cut off at, every transaction that is whole is kept, and what is torn beside it.
    @Test func aFileMayBeCutOffAtAnyByteOfItsLastThreeLines() throws {
        let texts = ["{\"a\":1}", "{\"b\":{\"c\":\"}\"}}", "{\"d\":[{}]}", "{\"e\":\"\\\"\"}", "{\"f\":2}"]
        let whole = "[\n" + texts.joined(separator: ",\n") + "\n]\n"
        let bytes = Array(whole.utf8)
        let ends = texts.indices.map { 2 + texts[...$0].joined(separator: ",\n").utf8.count }
        for cut in ends[1] + 1..<bytes.count - 1 {
            let folder = try TemporaryFolder()
            let file = String(decoding: bytes[..<cut], as: UTF8.self)
            try folder.write("transactions.json", file)
            let kept = ends.count { $0 <= cut }
            let loaded = try Self.load(in: folder)
            #expect(loaded.count == kept && loaded.repair != nil, "cut to \(cut) bytes")
            let mended = "[\n" + texts[..<kept].joined(separator: ",\n") + "\n]\n"
            #expect(try folder.text("transactions.json") == mended, "cut to \(cut) bytes")
            let torn = file.utf8.dropFirst(ends[kept - 1]).drop { ",\n]".utf8.contains($0) }
            #expect(try keptText(in: folder) ?? "" == String(torn), "cut to \(cut) bytes")
            let again = try Self.load(in: folder)
            #expect(again.count == kept && again.repair == nil)
        }
    }

    /// The end of the file is whole, and what was acknowledged is not: no crash does that, an editor does.
    @Test func wrongHashInTheLastLineIsDamageAndNotATornWrite() throws {
        let damaged = "{\"fromAddress\":null,\"toAddress\":\"04\",\"amount\":1,\"timeStamp\":2,\"hash\":\"00\"}"
        try folder.write("transactions.json", "[\n{\"a\":1},\n\(damaged)")
        let error = try #require(throws: WorkerFailure.self) { try load() }
        #expect(error.exitCode == 12 && error.description.contains("transactions.json:3"), "\(error)")
    }

    /// What looks like the worker's own layout at first may turn out to be another, and nothing is counted twice.
    @Test func anEditedFileIsReadAsAnyJSON() throws {
        try folder.write("transactions.json", "[\n{\"a\":1},\n{\"b\":{}\n},\n{\n  \"c\": 3\n}\n]\n")
        let loaded = try load()
        #expect(loaded.count == 3 && loaded.repair?.contains("rewrote 3") == true)
        #expect(try load().repair == nil)
    }

    @Test func folderThatCannotBeWrittenIsNamed() throws {
        let error = try #require(throws: WorkerFailure.self) {
            var node = Self.makeNode()
            _ = try PoolLoader(path: "/proc/transactions.json").load(into: &node)
        }
        #expect(error.exitCode == 11 && error.description.contains("/proc/transactions.json"), "\(error)")
    }

    @Test func anotherLayoutIsLaidOutAnew() throws {
        try folder.write("transactions.json", "[ {\"a\":\n1.50}, {\"a\":1.5}, {\"b\":2} ]")
        let loaded = try load()
        #expect(loaded.count == 2, "1.50 and 1.5 are the same transaction")
        #expect(try folder.text("transactions.json") == "[\n{\"a\": 1.50},\n{\"b\":2}\n]\n")
        #expect(try load().repair == nil)
    }

    /// The limit on the size of files stands for a full disk.
    @Test func withoutRoomForACopyAnotherLayoutIsLeft() async {
        await #expect(processExitsWith: .success) {
            CurrentProcess.ignoreFileSizeLimits()
            let folder = try TemporaryFolder()
            let text = "[ {\"a\":\"" + String(repeating: "x", count: 5_000) + "\"} ]"
            try folder.write("transactions.json", text)
            var limit = rlimit(rlim_cur: 100, rlim_max: rlim_t.max)
            setrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit)
            let error = try #require(throws: WorkerFailure.self) { _ = try PoolLoaderTests.load(in: folder) }
            #expect(error.description.contains("and keep the original beside it"), "\(error)")
            #expect(try folder.text("transactions.json") == text)
            #expect(try folder.names() == ["transactions.json"])
        }
    }

    @Test(arguments: [
        ("", "0 bytes"), ("[", "json:1:2: the array has no closing"), ("{}", "expected a JSON array"),
        ("[\n1\n]\n", "not a JSON object"),
        ("[\n{\"a\":1},\n{\"b\" 2},\n{\"c\":3}\n]\n", "transactions.json:3:6: unexpected '2'"),
        ("[\n{\"a\":{}\n},\n  {},\n]\n", "transactions.json:5:1: unexpected ']'"),
    ])
    func damageIsRefusedByName(_ text: String, _ expected: String) throws {
        try folder.write("transactions.json", text)
        let error = try #require(throws: WorkerFailure.self) { try load() }
        #expect(error.exitCode == 12)
        #expect(error.description.contains(expected) && error.description.contains(folder.path), "\(error)")
        #expect(try folder.text("transactions.json") == text, "the file stays as it was")
        #expect(try folder.names() == ["transactions.json"])
    }

    @Test(arguments: ["[\n{\"a\":1}, {\"b\":2}]", "[\n{\"a\":1},\n  {\"b\":2} ]\n"])
    func aWholeLastLineInAnotherLayoutIsNotTorn(_ text: String) throws {
        try folder.write("transactions.json", text)
        #expect(try load().count == 2)
        #expect(try keptText(in: folder) == text)
    }

    @Test func anotherLayoutOfManyPiecesIsRewrittenAfterAKilledAttempt() throws {
        let transactions = (0..<60).map { "{\"\($0)\":\"\(String(repeating: "é", count: 5_000))\"}" }
        let text = "[" + transactions.joined(separator: ", ") + "]"
        try folder.write("transactions.json", text)
        try folder.write(".transactions.json.rewriting", "[")
        #expect(try load().count == 60)
        #expect(try folder.text("transactions.json") == "[\n" + transactions.joined(separator: ",\n") + "\n]\n")
        #expect(try keptText(in: folder) == text)
    }

    @Test(arguments: [
        ("[ {}", "json:1:1: a file of more than 256 MiB"), ("[\n{},\n {},\n", "json:3:1: a file of more than"),
        ("[\n{},\n{\"a\":1,},\n", "json:3:8: unexpected '}'"),
    ])
    func aFileTooLargeToRewriteIsRefusedWithItsPlace(_ start: String, _ expected: String) throws {
        try folder.write("transactions.json", start)
        let file = try File.open(folder.path + "/transactions.json", .updating)
        try file.writeAll(Array("{}]".utf8), at: PoolRewrite.maxFileBytes)
        let error = try #require(throws: WorkerFailure.self) { try load() }
        #expect(error.exitCode == 12 && error.description.contains(expected), "\(error)")
    }
}
