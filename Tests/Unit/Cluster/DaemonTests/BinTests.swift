import ClusterConfig
import Posix
import Testing

@testable import ClusterFiles
@testable import Daemon
@testable import NodeDisk

@Suite struct BinTests {
    private static let day: Int64 = 86_400_000

    /// Deletes a node's folder with one file of 64 KiB.
    private func delete(in layout: Layout) throws {
        try Directory.create(layout.nodePath("node-1"))
        try File.create(layout.poolPath(of: "node-1"), with: (0..<65_536).map { _ in .random(in: 0...255) })
        try Bin(layout).makeEntry(for: .down).take(.folder(ofNode: "node-1"), from: layout)
    }

    @Test func entriesExpireAfterSevenDays() throws {
        try withTemporaryLayout { layout in
            let bin = Bin(layout)
            try delete(in: layout)
            let time = try bin.entry(nil).time.milliseconds
            try bin.trim(at: Timestamp(milliseconds: time + 7 * Self.day))
            #expect(try bin.entries().count == 1)
            try bin.trim(at: Timestamp(milliseconds: time + 7 * Self.day + 1))
            #expect(try Directory.list(layout.stateFolder).isEmpty)
        }
    }

    @Test func theOldestEntriesGoFirstAndTheNewestStays() throws {
        try withTemporaryLayout { layout in
            let bin = Bin(layout)
            for _ in 1...3 { try delete(in: layout) }
            try bin.trim(toBytes: 180_000)
            #expect(try bin.entries().map(\.number) == [3, 2])
            try bin.trim(toBytes: 1)
            #expect(try bin.entries().map(\.number) == [3])
        }
    }

    @Test func aLinkIsNoEntry() throws {
        try withTemporaryLayout { layout in
            try delete(in: layout)
            try Directory.createLink("\(Bin(layout).path)/2.down.0", to: layout.directory)
            #expect(try Bin(layout).entries().map(\.number) == [1])
        }
    }

    @Test(arguments: [
        ("node.log", "a line", false), ("transactions.json", "[\n]\n", false), ("__pycache__/a.pyc", "x", false),
        ("conf/settings", "one", false), ("conf/settings", "two", true), ("transactions.json", "[{}]", true),
        ("raft.log", "x", true), ("conf/empty", "", true),
    ])
    func onlyDataIsWorthAnEntry(file: String, text: String, isData: Bool) throws {
        try withTemporaryLayout { layout in
            let maker = NodeFolderMaker(layout: layout, templates: Templates([], layout))
            var copy = NodeFile(path: "conf/settings", contents: Array("one".utf8))
            copy.record = .init(source: Fingerprint(of: copy.contents), content: Fingerprint(of: copy.contents))
            let identity = try maker.prepare("node-1", [copy])
            try maker.moveIntoPlace("node-1")
            let path = "\(layout.nodePath("node-1"))/\(file)"
            try Directory.createParents(of: path)
            try File.replace(path, with: Array(text.utf8), isDurable: false)
            #expect(NodeFolders(layout: layout).holdsData("node-1", identity) == isData)
        }
    }
}
