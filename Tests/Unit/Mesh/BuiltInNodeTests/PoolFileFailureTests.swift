import Basics
import Foundation
import Gossip
import JSON
import Posix
import Testing

@testable import BuiltInNode

/// What a pool file does when the system refuses to write.
@Suite struct PoolFileFailureTests {
    /// A node with one transaction in its batch, of so many bytes and a few more.
    private static func node(submitting bytes: Int) -> GossipNode {
        let identity = NodeIdentity(id: "node-1", incarnation: 1)
        var node = GossipNode(GossipNode.Settings(identity: identity, address: nil, knownPeers: []), seed: 1)
        let text = String(repeating: "x", count: bytes)
        let message = Array(#"{"type":"TRANSACTION","data":{"text":"\#(text)"}}"#.utf8)
        message.withUnsafeBytes { node.submitted($0, by: 1) }
        _ = node.identifyArrivals(now: .origin)
        return node
    }

    /// Lets files of this process grow to so many bytes and no further.
    private static func limitFiles(toBytes size: UInt64) {
        var limit = rlimit(rlim_cur: rlim_t(size), rlim_max: rlim_t.max)
        setrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit)
    }

    /// In a process of its own, since the limit holds for all files of a process.
    @Test(arguments: [false, true])
    func appendThatBreaksOffIsTakenBackWhole(_ isStrict: Bool) async {
        await #expect(processExitsWith: .success) { [isStrict] in
            CurrentProcess.ignoreFileSizeLimits()
            let folder = try TemporaryFolder()
            try folder.write("transactions.json", "[]\n")
            var file = PoolFile(opened: try File.open(folder.path + "/transactions.json", .updating), end: 0)
            let durability = isStrict ? PoolFile.Durability.strict : .normal
            _ = try file.append(Self.node(submitting: 10).batch, durability)
            let stored = try folder.text("transactions.json")

            Self.limitFiles(toBytes: 500)
            #expect(throws: SystemCallError.self) { try file.append(Self.node(submitting: 1000).batch, durability) }
            #expect(try folder.text("transactions.json") == stored)
            #expect(throws: SystemCallError.self) { try file.recover() }
            #expect(try folder.text("transactions.json") == stored)

            Self.limitFiles(toBytes: .max)
            #expect(throws: SystemCallError.self, "nothing is taken before the file has recovered") {
                try file.append(Self.node(submitting: 10).batch, durability)
            }
            try file.recover()
            #expect(file.failure == nil)
            #expect(try folder.text("transactions.json") == stored)
            _ = try file.append(Self.node(submitting: 1000).batch, durability)
            #expect(try JSONValue(parsing: try folder.text("transactions.json")).array?.count == 2)
        }
    }

    @Test func aFileDoesNotGrowTooLargeToBeLoaded() throws {
        let folder = try TemporaryFolder()
        try folder.write("transactions.json", "[]\n")
        var file = PoolFile(opened: try File.open(folder.path + "/transactions.json", .updating), end: 0)
        file.capacityInBytes = 500
        _ = try file.append(Self.node(submitting: 10).batch, .normal)
        let stored = try folder.text("transactions.json")

        #expect(throws: SystemCallError.self) { try file.append(Self.node(submitting: 1000).batch, .normal) }
        #expect(throws: SystemCallError.self) { try file.recover() }
        let isFull = file.isFull
        #expect(isFull)
        #expect(try folder.text("transactions.json") == stored)
    }

    /// A device that takes bytes and refuses to bring them to a disk.
    @Test func appendThatCannotBeSynchronisedIsTakenBack() throws {
        var file = PoolFile(opened: try File.open("/dev/null", .updating), end: 0)
        #expect(throws: SystemCallError.self) { try file.append(Self.node(submitting: 10).batch, .strict) }
        #expect(file.end == 0, "what was not acknowledged is not in the pool")
        #expect(throws: SystemCallError.self, "nothing is taken before the file has recovered") {
            try file.append(Self.node(submitting: 10).batch, .normal)
        }
    }

    @Test func aFailureOfTheOtherThreadIsNoticed() throws {
        var file = PoolFile(opened: try File.open("/dev/null", .updating), end: 0)
        _ = try file.append(Self.node(submitting: 10).batch, .normal)
        #expect(throws: SystemCallError.self) { try file.synchroniseOnOtherThread() }
        #expect(file.failure != nil)
        #expect(file.isOnDisk(upTo: file.end) == false)
    }

    @Test func nothingCountsAsOnTheDiskBeforeTheFolderIs() throws {
        let folder = try TemporaryFolder()
        try folder.write("transactions.json", "[]\n")
        let opened = try PoolFolder(locking: folder.path)
        var file = PoolFile(opened: try File.open(opened.poolPath, .updating), end: 0)
        _ = try file.append(Self.node(submitting: 10).batch, .strict)
        let first = file.end
        #expect(file.isOnDisk(upTo: first) == false)
        try file.synchroniseOnOtherThread(with: opened.descriptor)
        _ = try file.append(Self.node(submitting: 20).batch, .normal)
        #expect(file.isOnDisk(upTo: first) == true)
        #expect(file.isOnDisk(upTo: file.end) == false)
        _ = consume opened
    }

    @Test func aBurstIsSynchronisedEarly() throws {
        let folder = try TemporaryFolder()
        try folder.write("transactions.json", "[]\n")
        var file = PoolFile(opened: try File.open(folder.path + "/transactions.json", .updating), end: 0)
        let node = Self.node(submitting: 10_000)
        while file.end < PoolFile.burstBytes {
            #expect(file.isSynchronisationDue == false)
            _ = try file.append(node.batch, .normal)
        }
        #expect(file.isSynchronisationDue == true)
        try file.synchroniseOnOtherThread()
        #expect(file.isSynchronisationDue == false)
    }

    @Test func whatArrivesWhileTheDiskIsBusyIsKeptInOrder() throws {
        let folder = try TemporaryFolder()
        try folder.write("transactions.json", "[]\n")
        var file = PoolFile(opened: try File.open(folder.path + "/transactions.json", .updating), end: 0)
        var locations: [TextLocation] = []
        for size in 1...200 {
            locations += try file.append(Self.node(submitting: size).batch, .normal)
            try file.collectSynchronisation()
            try file.beginSynchronisation()
        }
        for (index, location) in locations.enumerated() {
            #expect(
                try file.read(at: location.offset, count: Int(location.count)).count == index + 1
                    + #"{"text":""}"#.utf8.count
            )
        }
        try file.synchroniseOnOtherThread()
        #expect(try JSONValue(parsing: try folder.text("transactions.json")).array?.count == 200)
    }

    /// After a failed synchronisation the kernel may drop what it was given. Zeros stand for what then is in the file.
    @Test func whatTheDiskHasLostIsReadFromMemory() throws {
        let folder = try TemporaryFolder()
        try folder.write("transactions.json", "[]\n")
        let path = folder.path + "/transactions.json"
        var file = PoolFile(opened: try File.open(path, .updating), end: 0)
        _ = try file.append(Self.node(submitting: 10).batch, .strict)
        let synchronisedEnd = file.end
        let locations = try file.append(Self.node(submitting: 20).batch, .normal)
        _ = try file.append(Self.node(submitting: 30).batch, .normal)
        let whole = try folder.text("transactions.json")
        let lost = [UInt8](repeating: 0, count: Int(file.end - synchronisedEnd))
        try File.open(path, .updating).writeAll(lost, at: synchronisedEnd)

        let text = try file.read(at: locations[0].offset, count: Int(locations[0].count))
        #expect(String(decoding: text, as: UTF8.self) == #"{"text":"\#(String(repeating: "x", count: 20))"}"#)
        let everything = try file.read(at: 0, count: Int(file.end))
        #expect(String(decoding: everything, as: UTF8.self) + "\n]\n" == whole)
    }
}

extension PoolFile {
    fileprivate mutating func synchroniseOnOtherThread(with folder: Int32? = nil) throws {
        repeat {
            try beginSynchronisation(with: folder)
            _ = try Readable.wait(for: [try #require(synchroniser).resultDescriptor], until: .distantFuture)
            try collectSynchronisation()
        } while hasUnsynchronisedBytes
    }
}
