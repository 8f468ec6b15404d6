import ClusterConfig
import Posix
import TestSupport
import Testing

@testable import ClusterFiles

@Suite struct CopyTests {
    private let room = FreeSpace(bytes: .max)

    /// Makes a project, with files of these sizes, and returns its directory.
    private func project(in folder: String, _ sizes: [String: Int64]) throws -> Layout {
        try Directory.create("\(folder)/project")
        for (path, size) in sizes {
            try Directory.createParents(of: "\(folder)/project/\(path)")
            try File.open("\(folder)/project/\(path)", .creating).truncate(toBytes: size)
        }
        return Layout(directory: "\(folder)/project")
    }

    private func linked(_ contents: CopyContents, in layout: Layout) -> [String] {
        contents.linked.map { String($0.dropFirst(layout.directory.count + 1)) }.sorted()
    }

    @Test func whatIsLargeIsLinkedAndItsSmallNeighboursAreCopied() throws {
        try withTemporaryFolder { folder in
            let large = CopyContents.Size.usual.bytes + 1
            let layout = try project(
                in: folder,
                ["target/lock": 0, "target/huge": large, "app/node_modules/a/b": 1, "env/pyvenv.cfg": 1, "node-2/x": 1]
            )
            let contents = CopyContents(of: layout, ClusterPlan(), into: room)
            #expect(linked(contents, in: layout) == ["app/node_modules", "env", "target/huge"])
            #expect(contents.items.contains { $0.path == layout.path(of: "target/lock") })
            #expect(!contents.items.contains { $0.path == layout.nodePath("node-2") })
        }
    }

    @Test func namedDataGetsMoreRoomButAProgramsFolderDoesNot() throws {
        try withTemporaryFolder { folder in
            let large = CopyContents.Size.usual.bytes + 1
            let layout = try project(in: folder, ["data/huge": large, "build/huge": large, "build/app.jar": 1])
            var plan = ClusterPlan()
            plan.worker.command = ["java", "-jar", "../build/app.jar", "--store=../data/{{name}}.db"]
            #expect(linked(CopyContents(of: layout, plan, into: room), in: layout) == ["build/huge"])
            let wholes = [layout.path(of: "build/huge")]
            #expect(CopyContents(of: layout, plan, copyingWhole: wholes, into: room).linked.isEmpty)
        }
    }

    @Test func aSmallOrRestrictedDiskGetsLinks() throws {
        try withTemporaryFolder { folder in
            let layout = try project(in: folder, ["film": 2_000, "notes": 10, "lib.so": 10])
            try File.create(layout.path(of: "run"), with: [], mode: 0o755)
            let contents = CopyContents(of: layout, ClusterPlan(), into: FreeSpace(bytes: 1_000, allowsPrograms: false))
            #expect(linked(contents, in: layout) == ["film", "lib.so", "run"])
        }
    }

    @Test(arguments: [
        "../../my data/{{name}}", "./../../my data/a/b", "sqlite:///../../my data/db", "-d../../my data",
        "@/../my data/db",
    ])
    func dataAboveTheClusterIsFoundInAnySpelling(text: String) throws {
        try withTemporaryFolder { folder in
            let layout = try project(in: folder, ["../my data/file": 0])
            var plan = ClusterPlan()
            plan.worker.command = ["program", text.replacing("@", with: layout.directory)]
            #expect(CopyContents(of: layout, plan, into: room).originals.contains("\(folder)/my data"))
        }
    }

    @Test func aTemplateNamesDataTooAndAnAbsolutePathIsNotCopied() throws {
        try withTemporaryFolder { folder in
            let layout = try project(in: folder, ["../near/file": 0, "../far/file": 0, "templates/node/.env": 0])
            try File.create(layout.path(of: "templates/node/server.conf"), with: Array("dir ../../near\n".utf8))
            var plan = ClusterPlan()
            plan.worker.command = ["/bin/sh", "--log=\(folder)/far/{{name}}.log"]
            let contents = CopyContents(of: layout, plan, into: room)
            #expect(contents.originals.sorted() == ["\(folder)/near", layout.directory])
        }
    }

    @Test(arguments: [
        ("$(pwd)@", "$(pwd)@"), ("http:/@", "http:/@"), (#""$URL"@"#, #""$URL"@"#), ("cat '@/a'", "cat '#@/a'"),
        ("@/data", "#@/data"), ("--dir=@", "--dir=#@"), ("/bin:@/bin:@", "/bin:#@/bin:#@"),
        ("sqlite://@/db", "sqlite://#@/db"), ("@2/data", "@2/data"), ("/other@", "/other@"), ("#@/a", "#@/a"),
    ])
    func absolutePathsLeadToTheCopy(text: String, expected: String) throws {
        try withTemporaryFolder { folder in
            let layout = try project(in: folder, ["file": 0])
            try Directory.create("\(folder)/root")
            let enclosure = try Enclosure(
                in: "\(folder)/root",
                around: CopyContents(of: layout, ClusterPlan(), into: room),
                testedBy: nil
            )
            let filled = { (text: String) in
                text.replacing("#", with: enclosure.mirror).replacing("@", with: layout.directory)
            }
            #expect(enclosure.redirected(filled(text)) == filled(expected))
        }
    }
}
