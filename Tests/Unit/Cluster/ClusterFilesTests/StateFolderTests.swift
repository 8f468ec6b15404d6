import ControlAPI
import Glibc
import Posix
import Testing

@testable import ClusterFiles

@Suite struct StateFolderTests {
    @Test(arguments: ["lock", "state.json", "events.jsonl", "daemon.log", "node-1.new", "control.sock"])
    func aLinkIsRefusedByName(_ name: String) throws {
        try withTemporaryLayout { layout in
            try StateFolder.make(layout)
            #expect(symlink("../victim", "\(layout.stateFolder)/\(name)") == 0)
            let error = #expect(throws: APIError.self) { try StateFolder.make(layout) }
            #expect(error?.message.plain.hasPrefix("\(layout.stateFolder)/\(name) is a symbolic link") == true)
        }
    }

    @Test(arguments: ["lock", "state.json", "events.jsonl", "daemon.log"])
    func aFolderOrPipeInThePlaceOfAFileIsRefusedByName(_ name: String) throws {
        try withTemporaryLayout { layout in
            let path = "\(layout.stateFolder)/\(name)"
            try Directory.create(path)
            #expect(try StateFolder.problem(layout) == "\(path) is a folder, not a file; move it away")
            try Tree.delete(path)
            #expect(mkfifo(path, 0o600) == 0)
            #expect(try StateFolder.problem(layout) == "\(path) is a pipe or a device, not a file; move it away")
        }
    }

    @Test func aLinkInItsPlaceIsRefused() throws {
        try withTemporaryLayout { layout in
            try File.rename(layout.stateFolder, to: "\(layout.directory)/elsewhere")
            #expect(symlink("elsewhere", layout.stateFolder) == 0)
            let error = #expect(throws: APIError.self) { try StateFolder.make(layout) }
            #expect(error?.message.plain.hasPrefix("\(layout.stateFolder) is a symbolic link") == true)
        }
    }
}
