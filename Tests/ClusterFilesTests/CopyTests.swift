import ClusterConfig
import Posix
import Testing

@testable import ClusterFiles

@Suite struct CopyTests {
    /// Makes a project, with files of these sizes, and returns its directory.
    private func project(in folder: String, _ sizes: [String: Int64]) throws -> Layout {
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
            let contents = CopyContents(of: layout, ClusterPlan())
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
            #expect(linked(CopyContents(of: layout, plan), in: layout) == ["build/huge"])
            #expect(CopyContents(of: layout, plan, copyingWhole: [layout.path(of: "build/huge")]).linked.isEmpty)
        }
    }

    @Test(arguments: [
        ("@/data", "#@/data"), ("--dir=@", "--dir=#@"), ("/bin:@/bin:@", "/bin:#@/bin:#@"),
        ("sqlite://@/db", "sqlite://#@/db"), ("@2/data", "@2/data"), ("/other@", "/other@"), ("#@/a", "#@/a"),
    ])
    func absolutePathsLeadToTheCopy(text: String, expected: String) throws {
        try withTemporaryFolder { folder in
            let layout = try project(in: folder, ["file": 0])
            try Directory.create("\(folder)/root")
            let enclosure = try Enclosure(in: "\(folder)/root", around: CopyContents(of: layout, ClusterPlan()))
            let filled = { (text: String) in
                text.replacing("#", with: enclosure.mirror).replacing("@", with: layout.directory)
            }
            #expect(enclosure.redirected(filled(text)) == filled(expected))
        }
    }
}
