import Basics
import EventLoop
import Posix
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct StateSaverTests {
    private let loop: EventLoop

    init() throws {
        loop = try EventLoop()
    }

    private func record(_ name: String) -> ClusterRecord {
        ClusterRecord(directory: "/mesh", bootID: "boot", name: name, nodes: [])
    }

    private func saver(_ layout: Layout, _ record: @escaping () -> ClusterRecord) -> StateSaver {
        StateSaver(
            loop: loop,
            record: record,
            write: { record throws(SystemCallError) in try StateFile.save(record, layout) },
            report: { _ in }
        )
    }

    @Test func aWriteThatFailsIsTriedAgainByItself() throws {
        try withTemporaryLayout { layout in
            let saver = saver(layout) { [loop, record] in
                // After this turn, which writes what it is given here.
                loop.schedule(at: loop.now) { loop.stop() }
                return record("here")
            }
            saver.changed()
            try Tree.delete(layout.stateFolder)
            #expect(throws: SystemCallError.self) { try saver.saveNow() }
            try Directory.create(layout.stateFolder)
            let timeout = loop.now + .seconds(30)
            loop.schedule(at: timeout) { [loop] in loop.stop() }
            while try StateFile.load(layout) == nil, loop.now < timeout { try loop.run() }
            #expect(try StateFile.load(layout) == record("here"))
        }
    }

    /// A write may fail after the file has its name.
    @Test func afterAFailureNothingOnTheDiskIsTakenForKnown() throws {
        try withTemporaryLayout { layout in
            var name = "wanted"
            let saver = saver(layout) { [record] in record(name) }
            try saver.saveNow()
            let aside = "\(layout.directory)/aside"
            try File.rename(layout.stateFolder, to: aside)
            name = "refused"
            #expect(throws: SystemCallError.self) { try saver.saveNow() }
            try File.rename(aside, to: layout.stateFolder)
            try StateFile.save(record(name), layout)
            name = "wanted"
            try saver.saveNow()
            #expect(try StateFile.load(layout) == record("wanted"))
        }
    }
}
