import ClusterConfig
import ControlAPI
import Posix
import TestSupport
import Testing

@testable import ClusterFiles

@Suite struct TemplateFolderTests {
    private let everything = TemplatePlan.list([.copy(source: ".", target: ".")])

    @Test func aFileThatIsEditedAfterTheListingIsRecordedAsTheNodeGotIt() throws {
        try withTemporaryFolder { project in
            try File.create("\(project)/a.py", with: Array("one".utf8))
            try File.create("\(project)/b.py", with: [])
            let files = try TemplateFolder.load(everything, Layout(directory: project)).copies
            #expect(files.allSatisfy { $0.contents.isEmpty })
            try File.replace("\(project)/a.py", with: Array("three".utf8))
            try File.remove("\(project)/b.py")
            for folder in ["\(project)/node-1", "\(project)/node-2"] {
                try Directory.create(folder)
                if folder.hasSuffix("1") {
                    try InstalledFiles.fill(folder, with: files)
                } else {
                    try InstalledFiles.install(files, in: folder)
                }
                let record = InstalledFiles(in: folder)
                #expect(record.files.paths == ["a.py"] && !record.isUnfinished)
                #expect(record.files["a.py"]?.content == Fingerprint(of: Array("three".utf8)))
            }
        }
    }

    @Test(arguments: ["web/a.py", "web/b.py", "a.md", "conf/b.ini", "web/.dockerignore", "js/node_modules"])
    func aSnapshotSeesEachChange(changed: String) throws {
        try withTemporaryFolder { project in
            for path in ["web/a.py", "web/.dockerignore", "conf/a.ini", "js/package.json"] {
                try Directory.createParents(of: "\(project)/\(path)")
                try File.create("\(project)/\(path)", with: [])
            }
            let texts = ["*.md:.", "web:.", "conf/*.ini:.", "js/package.json:.", "!web/.dockerignore"]
            let (plan, layout) = (TemplatePlan.list(texts.compactMap(TemplateEntry.init)), Layout(directory: project))
            var snapshot: DiskSnapshot
            // A snapshot of files that have only just changed is never current.
            repeat { snapshot = try TemplateListing(plan, in: layout).snapshot } while !snapshot.isComplete
            try Directory.create("\(project)/node-1")
            #expect(snapshot.isCurrent(in: layout))
            try File.open("\(project)/\(changed)", .appending).writeAll([1])
            #expect(!snapshot.isCurrent(in: layout))
        }
    }

    @Test func linksThatDoubleAtEachLevelAreRefused() throws {
        try withTemporaryFolder { project in
            for level in 1...30 {
                try Directory.create("\(project)/\(level)")
                for name in ["a", "b"] {
                    try Directory.createLink("\(project)/\(level)/\(name)", to: "../\(level + 1)")
                }
            }
            for plan in [everything, .folder("1")] {
                #expect(throws: APIError.self) { try TemplateListing(plan, in: Layout(directory: project)) }
            }
        }
    }
}
