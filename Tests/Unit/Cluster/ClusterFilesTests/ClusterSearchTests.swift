import ClusterConfig
import ClusterFiles
import Posix
import TestSupport
import Testing

@Suite struct ClusterSearchTests {
    /// Makes a project with a node-1 of the user's own, and returns the project's path.
    private func makeProject(_ name: String, in folder: String) throws -> String {
        let project = "\(folder)/\(name)"
        try Directory.create(project)
        try Directory.create("\(project)/node-1")
        try File.create("\(project)/node-1/index.js", with: Array("x".utf8))
        return project
    }

    private func cluster(from folder: String, looksDown: Bool = true) -> String {
        ClusterSearch(from: Layout(directory: folder)).layout(looksDown: looksDown).directory
    }

    @Test func onlyTheFolderOfANodeLeadsToTheClusterAbove() throws {
        try withTemporaryFolder { folder in
            let project = try makeProject("a", in: folder)
            try Directory.create("\(project)/notes")
            #expect(cluster(from: "\(project)/node-1") == project)
            #expect(cluster(from: "\(project)/notes") == "\(project)/notes")
        }
    }

    @Test func theOnlyProjectBelowIsChosenUnlessTheDirectoryWasNamed() throws {
        try withTemporaryFolder { folder in
            let project = try makeProject("a", in: folder)
            #expect(cluster(from: folder) == project)
            #expect(cluster(from: folder, looksDown: false) == folder)
        }
    }

    /// Returns the notes about a folder with these files, which all have the same text.
    private func notes(on files: [String], text: String = "x", _ ask: (ClusterSearch) -> [String]) throws -> [String] {
        var notes: [String] = []
        try withTemporaryFolder { folder in
            for file in files {
                try Directory.createParents(of: "\(folder)/\(file)")
                try File.create("\(folder)/\(file)", with: Array(text.utf8))
            }
            notes = ask(ClusterSearch(from: Layout(directory: folder)))
        }
        return notes
    }

    @Test(arguments: ["hunt.yml", "Hunt.yaml", "HUNT.YML", "hunt.yaml.txt", ".hunt.yaml", "hunt/hunt.yaml"])
    func aFileWithANearNameIsNamed(name: String) throws {
        let notes = try notes(on: [name, "hunt.yaml.bak", "hunt.txt", "hunter.yaml"]) { $0.misnamed("hunt.yaml") }
        #expect(notes == ["\(name) is ignored; to use it, rename it with: mv \(name) hunt.yaml"])
    }

    @Test func ofTwoFilesTheUnreadOneIsNamedWithoutAdviceToOverwrite() throws {
        let notes = try notes(on: ["cluster.yaml", "cluster.yml"]) { $0.unused(by: ClusterPlan()) }
        #expect(
            notes == [
                "cluster.yml is ignored, because the supervisor reads only cluster.yaml; delete or rename the file that you do not need"
            ]
        )
    }

    @Test(arguments: ["compose.yaml", "Dockerfile", "Procfile", "package.json", "go.mod", "server.js", "store/main.go"])
    func aProjectIsNamedUnlessItsProgramRuns(file: String) throws {
        let found = try notes(on: [file, "cluster.yaml"]) { $0.unused(by: ClusterPlan()) }
        #expect(
            found.count == 1 && found[0].hasPrefix("the nodes run the built-in program, not your project (\(file)).")
        )
        var plan = ClusterPlan()
        plan.worker.command = ["server"]
        #expect(try notes(on: [file]) { $0.unused(by: plan) }.isEmpty)
    }

    @Test func theAdviceHasTheCommandOfAScript() throws {
        let found = try notes(on: ["docker-compose.yml", "store/node.py"]) { $0.unused(by: ClusterPlan()) }
        #expect(found.first?.contains("`worker: {command: [python3, ../store/node.py]}`") == true)
    }

    @Test func neitherAnExportNorTheFolderOfANodeIsAProject() throws {
        let files = ["compose.yaml", "node-2/server.js", "judge.py"]
        #expect(try notes(on: files, text: "# The cluster \"mesh\"") { $0.unused(by: ClusterPlan()) }.isEmpty)
    }

    @Test func neitherOfTwoProjectsBelowIsChosen() throws {
        try withTemporaryFolder { folder in
            for name in ["a", "b"] { _ = try makeProject(name, in: folder) }
            #expect(cluster(from: folder) == folder)
        }
    }
}
