import ClusterConfig
import Glibc
import Posix
import Supervision
import Testing

@testable import ClusterFiles
@testable import Daemon
@testable import NodeDisk
@testable import Planning

@Suite struct NodeFoldersTests {
    private static let files = [
        NodeFile(path: ".env", contents: Array("PORT=1\n".utf8)),
        NodeFile(path: "bin/run", contents: Array("#!/bin/sh\n".utf8), mode: 0o755),
    ]

    @Test func aFolderAppearsOnlyWhenItIsComplete() throws {
        try withTemporaryLayout { layout in
            let folders = NodeFolders(layout: layout)
            let identity = try folders.maker.prepare("node-1", Self.files)
            #expect(try FileInfo.ifExists(at: layout.nodePath("node-1")) == nil)
            try folders.maker.moveIntoPlace("node-1")
            #expect(try folders.isOurs("node-1", identity))
            #expect(try FileInfo(at: layout.nodePath("node-1") + "/bin/run").mode == 0o755)
            #expect(try Directory.list(layout.stateFolder).isEmpty)
        }
    }

    @Test func nothingIsOverwritten() throws {
        try withTemporaryLayout { layout in
            let folders = NodeFolders(layout: layout)
            _ = try folders.maker.prepare("node-1", Self.files)
            try Directory.create(layout.nodePath("node-1"))
            #expect(throws: SystemCallError.self) { try folders.maker.moveIntoPlace("node-1") }
            #expect(try Directory.list(layout.nodePath("node-1")).isEmpty)
        }
    }

    /// Whatever its inode is: file systems give the number of a deleted folder to the next one.
    @Test func aFolderThatAUserMadeInItsPlaceIsLeft() throws {
        try withNode { folders, identity in
            let path = folders.layout.nodePath("node-1")
            try Tree.delete(path)
            try Directory.create(path)
            try File.create("\(path)/thesis", with: [])
            #expect(try folders.delete("node-1", identity) == .foreign)
            #expect(try Directory.list(path) == ["thesis"])
        }
    }

    @Test func aLinkInItsPlaceIsLeftWithWhatItPointsTo() throws {
        try withNode { folders, identity in
            let path = folders.layout.nodePath("node-1")
            try File.rename(path, to: folders.layout.nodePath("node-9"))
            #expect(symlink("node-9", path) == 0)
            #expect(try folders.delete("node-1", identity) == .foreign)
            #expect(try folders.isOurs("node-9", identity))
        }
    }

    @Test func onlyAForeignFolderInItsPlaceIsAReplacement() throws {
        try withNode { folders, identity in
            let path = folders.layout.nodePath("node-1")
            #expect(try !folders.isReplaced("node-1", identity))
            try Tree.delete(path)
            #expect(try !folders.isReplaced("node-1", identity), "nothing is there")
            try Directory.create(path)
            #expect(try folders.isReplaced("node-1", identity))
            _ = try FolderIdentity.mark(path)
            #expect(try folders.isReplaced("node-1", identity), "it has the id of another node")
        }
    }

    /// Without free descriptors, for instance.
    @Test func whatCannotBeReadNowProvesNothing() async {
        await #expect(processExitsWith: .success) {
            try withTemporaryLayout { layout in
                let folders = NodeFolders(layout: layout)
                let identity = try folders.maker.prepare("node-1", [])
                try folders.maker.moveIntoPlace("node-1")
                let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
                var (usual, none) = (rlimit(), rlimit())
                try #require(getrlimit(resource, &usual) == 0)
                none.rlim_max = usual.rlim_max
                try #require(setrlimit(resource, &none) == 0)
                let error = #expect(throws: SystemCallError.self) { try folders.isReplaced("node-1", identity) }
                try #require(setrlimit(resource, &usual) == 0)
                #expect(error?.isOutOfDescriptors == true)
            }
        }
    }

    private func withNode(_ body: (NodeFolders, FolderIdentity) throws -> Void) throws {
        try withTemporaryLayout { layout in
            let folders = NodeFolders(layout: layout)
            let identity = try folders.maker.prepare("node-1", Self.files)
            try folders.maker.moveIntoPlace("node-1")
            try body(folders, identity)
        }
    }

    @Test func onlyFilesThatNobodyHasEditedFollowTheTemplate() throws {
        try withNode { folders, _ in
            let path = folders.layout.nodePath("node-1")
            let file = { (name: String, text: String) in
                let mark = Fingerprint(of: Array(text.utf8))
                return NodeFile(path: name, contents: Array(text.utf8), record: .init(source: mark, content: mark))
            }
            #expect(try folders.update("node-1", to: [file("a/b", "1"), file("c", "1")]) == ["a/b", "c"])
            #expect(try folders.update("node-1", to: [file("a/b", "1"), file("c", "1")]).isEmpty)
            try File.replace("\(path)/c", with: Array("edited".utf8))
            try File.create("\(path)/own", with: [])
            let newer = [file("a/b", "2"), file("c", "2"), file("own", "2"), NodeFile(path: ".env", contents: [])]
            #expect(try folders.update("node-1", to: newer) == ["a/b"])
            #expect(try File.read("\(path)/a/b", limitInBytes: 9) == Array("2".utf8))
            #expect(try File.read("\(path)/c", limitInBytes: 9) == Array("edited".utf8))
        }
    }

    @Test func aCopyStaysUnfinishedUntilItsRestIsInstalled() throws {
        try withNode { folders, _ in
            let path = folders.layout.nodePath("node-1")
            let file = { (name: String) in
                let mark = Fingerprint(of: Array(name.utf8))
                return NodeFile(path: name, contents: Array(name.utf8), record: .init(source: mark, content: mark))
            }
            // `.env` is a file, so nothing can be written below it.
            #expect(throws: SystemCallError.self) { try InstalledFiles.install([file("a"), file(".env/b")], in: path) }
            #expect(try InstalledFiles(in: path).mayReplace("a", in: path))
            try InstalledFiles.install([file("c")], in: path)
            #expect(InstalledFiles(in: path).isUnfinished)
            try InstalledFiles.install([], completesCopy: true, in: path)
            #expect(!InstalledFiles(in: path).isUnfinished)
            #expect(Set(InstalledFiles(in: path).files.paths) == ["a", "c"])
        }
    }

    @Test func aFileBehindALinkIsNotReplaced() throws {
        try withNode { folders, _ in
            let path = folders.layout.nodePath("node-1")
            let outside = folders.layout.directory + "/outside"
            try Directory.create(outside)
            #expect(symlink(outside, "\(path)/lib") == 0)
            let mark = Fingerprint(of: [])
            let file = NodeFile(path: "lib/x", contents: [], record: .init(source: mark, content: mark))
            #expect(try folders.update("node-1", to: [file]).isEmpty)
            #expect(try Directory.list(outside).isEmpty)
        }
    }

    @Test func deletingTwiceIsNoError() throws {
        try withTemporaryLayout { layout in
            let folders = NodeFolders(layout: layout)
            let identity = try folders.maker.prepare("node-1", Self.files)
            try folders.maker.moveIntoPlace("node-1")
            #expect(try folders.delete("node-1", identity) == .deleted)
            #expect(try folders.delete("node-1", identity) == .deleted)
            #expect(try Directory.list(layout.directory) == [".supervisor"])
        }
    }

    @Test func leftoversOfACrashAreCleared() throws {
        try withTemporaryLayout { layout in
            let folders = NodeFolders(layout: layout)
            _ = try folders.maker.prepare("node-12", Self.files)
            try Directory.create(layout.discardedNodePath("node-3"))
            try Directory.create(layout.stateFolder + "/own.new")
            #expect(try folders.clearLeftovers().isEmpty)
            #expect(try Directory.list(layout.stateFolder) == ["own.new"])
        }
    }

    @Test func aFolderThatAUserMadeWhereOursAreMadeAndDeletedIsLeft() throws {
        try withNode { folders, identity in
            let path = folders.layout.discardedNodePath("node-1")
            try Directory.create(path)
            try File.create("\(path)/thesis", with: [])
            #expect(try folders.clearLeftovers().isEmpty)
            let error = #expect(throws: SystemCallError.self) { try folders.delete("node-1", identity) }
            #expect(error?.description.contains("\(path), which the supervisor did not make") == true)
            #expect(try Directory.list(path) == ["thesis"])
            #expect(try folders.isOurs("node-1", identity))
        }
    }
}

extension NodeFolders {
    /// Installs what has changed, and returns the paths.
    fileprivate func update(_ name: NodeName, to files: [NodeFile]) throws -> [String] {
        let changes = try FileChanges(in: layout.nodePath(name), to: files) { _ in files }.edited
        try InstalledFiles.install(changes, in: layout.nodePath(name))
        return changes.map(\.path)
    }
}

extension NodeFolders {
    fileprivate var maker: NodeFolderMaker { NodeFolderMaker(layout: layout, templates: Templates([], layout)) }
}
