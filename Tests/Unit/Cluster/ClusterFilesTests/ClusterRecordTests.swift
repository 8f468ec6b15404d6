import ControlAPI
import JSON
import Posix
import Supervision
import Testing

@testable import ClusterFiles

@Suite struct ClusterRecordTests {
    private static func node(_ number: Int, _ intent: LifecycleRecord.Intent) -> NodeRecord {
        NodeRecord(
            name: "node-\(number)",
            port: 4000 + number,
            isPrivateByRequest: number.isMultiple(of: 2),
            folder: .id("3k9"),
            process: NodeRecord.Process(
                pid: 42,
                startTicks: .max,
                startedAt: Timestamp(milliseconds: 1_700_000_000_123)
            ),
            intent: intent,
            lastSpawn: SpawnID(9),
            restarts: 3,
            lastExit: RecordedExit(status: .signal(.kill), at: Timestamp(milliseconds: 1_700_000_000_001))
        )
    }

    @Test(arguments: [
        LifecycleRecord.Intent.created, .running, .paused, .stopped, .removed, .failed(.cannotStart("no such file")),
        .failed(.crashLoop(restarts: 5, within: .seconds(30))), .failed(.exited(.code(3))), .failed(.exited(.unknown)),
    ])
    func whatIsWrittenIsRead(_ intent: LifecycleRecord.Intent) throws {
        var record = ClusterRecord(
            directory: "/mesh",
            bootID: "a-b",
            name: "mesh",
            nodes: [Self.node(1, intent), Self.node(2, .created)]
        )
        record.nodes[1].process = nil
        record.nodes[1].lastExit = nil
        record.nodes[1].keepsFolder = true
        record.nodes[0].configuration = "nodes: 2\n"
        #expect(try ClusterRecord(parsing: record.json.bytes(.pretty)) == record)
    }

    @Test func aCopyIsToldFromACluster() throws {
        let boot = try ProcessIdentity.currentBootID()
        let record = ClusterRecord(directory: "/mesh", bootID: boot, name: "mesh", nodes: [Self.node(1, .running)])
        #expect(record.isCopy(in: Layout(directory: "/copy")))
        #expect(!record.isCopy(in: Layout(directory: "/mesh")))
    }

    @Test func faultsAreKept() throws {
        var record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [])
        try record.faults.divide(into: [["node-1"], ["node-2"]])
        record.faults.revision = 8
        #expect(try ClusterRecord(parsing: record.json.bytes(.pretty)) == record)

        let damaged = record.json.text().replacing("[\"node-2\"]", with: "[]")
        let error = #expect(throws: DocumentError.self) { try ClusterRecord(parsing: Array(damaged.utf8)) }
        #expect(error?.description.hasPrefix("partition: ") == true, "\(error?.description ?? "")")
    }

    @Test func theAddressOfThePageIsKept() throws {
        var record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [])
        record.page = PageRecord(port: 4000, key: "6kq0")
        #expect(try ClusterRecord(parsing: record.json.bytes(.pretty)) == record)
        let damaged = record.json.text().replacing("6kq0", with: "6\\r\\n0")
        #expect(throws: DocumentError.self) { try ClusterRecord(parsing: Array(damaged.utf8)) }
    }

    @Test func aRecordWithoutFaultsIsRead() throws {
        let record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [Self.node(1, .running)])
        let text = record.json.text()
        let older = text.replacing(",\"faults\":" + record.faults.json.text(), with: "")
        #expect(older != text)
        #expect(try ClusterRecord(parsing: Array(older.utf8)) == record)
    }

    /// As in a copy of a cluster that still runs.
    @Test func inAnotherDirectoryOnlyWhatWorksInTheNodesFolderIsItsProcess() throws {
        try withTemporaryLayout { layout in
            var record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [Self.node(1, .running)])
            record.nodes[0].process?.pid = CurrentProcess.pid
            #expect(record.identity(of: record.nodes[0], in: Layout(directory: "/mesh")) != nil)
            try Directory.create(layout.nodePath("node-1"))
            #expect(record.identity(of: record.nodes[0], in: layout) == nil)

            var worker = SpawnRequest(command: "/bin/sleep", arguments: ["infinity"])
            worker.workingDirectory = layout.nodePath("node-1")
            let process = try worker.spawn()
            record.nodes[0].process?.pid = process.pid
            #expect(record.identity(of: record.nodes[0], in: layout)?.pid == process.pid)
            try process.send(.kill)
            _ = try process.waitForEnd()
        }
    }

    @Test func damageIsNamedByItsPlace() throws {
        let record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [Self.node(1, .running)])
        let text = record.json.text()
        let cases = [
            ("\"port\":4001", "\"port\":0", "nodes[0].port: expected a whole number from 1 to 65535"),
            ("\"schema\":2", "\"schema\":3", "schema: expected a whole number from 1 to 2"),
            ("\"pid\":42", "\"pid\":\"42\"", "nodes[0].process.pid: expected a whole number from 2 to 2147483647"),
            ("\"node-1\"", "\"node-2\"", "nodes[0].name: expected node-1"),
            ("\"intent\":\"running\"", "\"intent\":\"walking\"", "nodes[0].intent: expected created, running"),
        ]
        for (old, new, message) in cases {
            let damaged = Array(text.replacing(old, with: new).utf8)
            let error = #expect(throws: DocumentError.self) { try ClusterRecord(parsing: damaged) }
            #expect(error?.description.hasPrefix(message) == true, "\(error?.description ?? "")")
        }
    }

    @Test func aRecordWithoutTheWishToKeepAFolderIsRead() throws {
        let record = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [Self.node(1, .removed)])
        let older = record.json.text().replacing(",\"keeps_folder\":false", with: "")
        #expect(try ClusterRecord(parsing: Array(older.utf8)) == record)
    }

    @Test func noCutTextIsARecord() {
        let bytes = ClusterRecord(directory: "/mesh", bootID: "a-b", name: "mesh", nodes: [Self.node(1, .running)]).json
            .bytes()
        for length in 0..<bytes.count {
            #expect(throws: DocumentError.self) { try ClusterRecord(parsing: Array(bytes[..<length])) }
        }
    }
}
