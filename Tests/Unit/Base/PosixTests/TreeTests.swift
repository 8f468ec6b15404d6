import Foundation
import Glibc
import TestSupport
import Testing

@testable import Posix

@Suite struct TreeTests {
    @Test func deletesEverythingAndTellsWhetherThereWasOne() throws {
        try withTemporaryFolder { folder in
            try makeTree(at: "\(folder)/tree")
            #expect(try Tree.delete("\(folder)/tree/"))
            #expect(try Directory.list(folder).isEmpty)
            #expect(try !Tree.delete("\(folder)/tree"))
        }
    }

    @Test func deletesWhatHasANameThatIsNotUTF8() throws {
        try withTemporaryFolder { folder in
            try makeTree(at: "\(folder)/tree")
            let latin1 = Array("\(folder)/tree/sub/caf".utf8CString.dropLast()) + [CChar(bitPattern: 0xE9), 0]
            #expect(mkdir(latin1, 0o700) == 0)
            #expect(try Tree.delete("\(folder)/tree"))
            #expect(try Directory.list(folder).isEmpty)
        }
    }

    @Test func deletingALinkInsideLeavesItsTarget() throws {
        try withTemporaryFolder { folder in
            try makeTree(at: "\(folder)/outside")
            try Directory.create("\(folder)/tree")
            #expect(symlink("\(folder)/outside", "\(folder)/tree/link") == 0)
            #expect(try Tree.delete("\(folder)/tree"))
            #expect(try text(of: "\(folder)/outside/sub/deep/data") == "data")
        }
    }

    @Test func refusesToDeleteThroughALink() throws {
        try withTemporaryFolder { folder in
            try makeTree(at: "\(folder)/outside")
            #expect(symlink("\(folder)/outside", "\(folder)/link") == 0)
            #expect(throws: SystemCallError("open", "\(folder)/link", code: ENOTDIR)) {
                try Tree.delete("\(folder)/link")
            }
            #expect(try text(of: "\(folder)/outside/sub/deep/data") == "data")
        }
    }

    /// Somebody swaps a folder of the tree for a link to outside, over and over, while the tree is deleted.
    @Test func aFolderSwappedForALinkLeadsNowhere() throws {
        try withTemporaryFolder { folder in
            let (tree, outside) = ("\(folder)/tree", "\(folder)/outside")
            try makeTree(at: outside)
            #expect(symlink(outside, "\(folder)/trap") == 0)
            for _ in 0..<50 {
                try makeTree(at: tree)
                let attacker = Thread { swap("\(tree)/sub", "\(folder)/trap", "\(folder)/aside", times: 100) }
                attacker.start()
                // Losing to the attacker is allowed, being led outside is not.
                _ = try? Tree.delete(tree)
                while !attacker.isFinished { sched_yield() }
                try #require(try text(of: "\(outside)/sub/deep/data") == "data")
                try restore(tree: tree, in: folder, outside: outside)
            }
        }
    }

    @Test func tooDeepIsRefused() throws {
        try withTemporaryFolder { folder in
            var path = "\(folder)/tree"
            for _ in 0...Tree.maxDepth + 1 {
                try Directory.create(path)
                path += "/d"
            }
            #expect(throws: SystemCallError.self) { try Tree.delete("\(folder)/tree") }
            // The shorter half first, so that what is left is within the limit.
            let half = String(repeating: "/d", count: Tree.maxDepth / 2)
            #expect(try Tree.delete("\(folder)/tree\(half)"))
        }
    }

    @Test func theFileThatIsToGoLastStaysWhileAnythingElseDoes() throws {
        try withTemporaryFolder { folder in
            // Too deep to be deleted.
            var path = "\(folder)/tree"
            for _ in 0...Tree.maxDepth + 1 {
                try Directory.create(path)
                path += "/d"
            }
            for name in (1...10).map({ "proof-\($0)" }) {
                try write("", to: "\(folder)/tree/\(name)")
                #expect(throws: SystemCallError.self) { try Tree.delete("\(folder)/tree", last: name) }
                #expect(try Directory.list("\(folder)/tree") == ["d", name])
                try File.remove("\(folder)/tree/\(name)")
            }
            #expect(try Tree.delete("\(folder)/tree" + String(repeating: "/d", count: Tree.maxDepth / 2)))
        }
    }

    @Test func mountPointsAreReadWithTheirBlanks() {
        let text = """
            22 1 254:0 / / rw,relatime - ext4 /dev/vda rw
            31 22 254:0 /home/ada/my\\040data /tmp/my\\040mesh/a\\134b rw shared:1 - ext4 /dev/vda rw

            """
        #expect(MountPoints.parse(Array(text.utf8)) == ["/", "/tmp/my mesh/a\\b"])
    }

    private func makeTree(at path: String) throws {
        try Directory.create(path)
        try Directory.create("\(path)/sub")
        #expect(chmod("\(path)/sub", 0o750) == 0)
        try Directory.create("\(path)/sub/deep")
        try write("data", to: "\(path)/sub/deep/data")
        try write("#!/bin/sh\n", to: "\(path)/run.sh", mode: 0o755)
        #expect(symlink("../nowhere", "\(path)/dangling") == 0)
    }

    /// Brings the trap back to its place, wherever the attacker has left it.
    private func restore(tree: String, in folder: String, outside: String) throws {
        for path in [tree, "\(folder)/trap", "\(folder)/aside"] {
            guard let info = try FileInfo.ifExists(at: path) else { continue }
            if info.kind == .folder { try Tree.delete(path) } else { try File.remove(path) }
        }
        try #require(symlink(outside, "\(folder)/trap") == 0)
    }
}

/// Puts the trap in the folder's place and the folder back, again and again; what fails was deleted meanwhile.
private func swap(_ victim: String, _ trap: String, _ aside: String, times: Int) {
    for _ in 0..<times {
        rename(victim, aside)
        rename(trap, victim)
        rename(victim, trap)
        rename(aside, victim)
    }
}
