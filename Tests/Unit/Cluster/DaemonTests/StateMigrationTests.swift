import ClusterFiles
import ControlAPI
import Foundation
import Posix
import Testing

@testable import Daemon
@testable import DaemonAPI
@testable import NodeDisk

@Suite struct StateMigrationTests {
    /// Makes a folder, and a state file of schema 1 whose node-1 has its place, or one that differs by so much.
    private func store(_ folder: String, _ layout: Layout, device: UInt64 = 0, inode: UInt64 = 0) throws {
        try Directory.create(folder)
        let place = try FileInfo(at: folder).identity
        let state = """
            {"schema":1,"boot_id":"b","name":"mesh","nodes":[{"name":"node-1","number":1,"port":4001,"private":false,
            "folder":{"device":\(place.device + device),"inode":\(place.inode + inode)},
            "intent":"stopped","last_spawn":1,"restarts":7}]}
            """
        try File.replace(layout.statePath, with: Array(state.utf8))
    }

    private func migrate(_ layout: Layout) throws -> NodeRecord {
        let record = try #require(try StateMigration(layout: layout).load())
        #expect(try StateFile.load(layout) == record)
        #expect(record.version == Version.current)
        return record.nodes[0]
    }

    @Test(arguments: [0, 1] as [UInt64])
    func theFolderGetsAnIDWhateverNumberItsDiskHas(shift: UInt64) throws {
        try withTemporaryLayout { layout in
            try store(layout.nodePath("node-1"), layout, device: shift)
            let node = try migrate(layout)
            #expect(try FolderIdentity.read(in: layout.nodePath("node-1")) == node.folder)
            #expect(node.restarts == 7)
        }
    }

    @Test func anInterruptedMigrationRunsAgain() throws {
        try withTemporaryLayout { layout in
            try store(layout.nodePath("node-1"), layout)
            _ = try FolderIdentity.mark(layout.nodePath("node-1"))
            let node = try migrate(layout)
            #expect(try FolderIdentity.read(in: layout.nodePath("node-1")) == node.folder)
        }
    }

    @Test func aFolderFromABackupIsNeverDeleted() throws {
        try withTemporaryLayout { layout in
            try store(layout.nodePath("node-1"), layout, inode: 1)
            #expect(try migrate(layout).folder == .original)
        }
    }

    @Test(.enabled(if: FileInfo.birthMilliseconds(of: NSTemporaryDirectory()) != nil, "files have no birth time here"))
    func aLaterFolderWithTheSameInodeIsNeverDeleted() throws {
        try withTemporaryLayout { layout in
            try store(layout.nodePath("node-1"), layout)
            try FileManager.default.setAttributes([.modificationDate: Date.now - 60], ofItemAtPath: layout.statePath)
            #expect(try migrate(layout).folder == .original)
        }
    }

    @Test func whatACrashHasLeftIsFinishedOrCleared() throws {
        try withTemporaryLayout { layout in
            let discarded = layout.discardedNodePath("node-2")
            try Directory.createParents(of: "\(discarded)/data/file")
            try store(layout.unfinishedNodePath("node-1"), layout)
            let folders = NodeFolders(layout: layout)
            #expect(try folders.isUnfinished("node-1", migrate(layout).folder))
            #expect(try folders.clearLeftovers() == [])
            #expect(try FileInfo.ifExists(at: discarded) == nil)
        }
    }

    @Test func aLaterSchemaNamesItsVersionAndStaysAsItIs() throws {
        try withTemporaryLayout { layout in
            let state = Array(#"{"schema":99,"version":"7.1.0"}"#.utf8)
            try File.replace(layout.statePath, with: state)
            let error = try #require(throws: APIError.self) { try StateMigration(layout: layout).load() }
            #expect(
                error.message.plain.contains("supervisor 7.1.0") && error.message.plain.contains("no data was lost")
            )
            #expect(try File.read(layout.statePath, limitInBytes: 99) == state)
        }
    }
}
