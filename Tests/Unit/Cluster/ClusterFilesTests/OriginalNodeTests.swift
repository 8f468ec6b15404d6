import ClusterConfig
import ControlAPI
import Posix
import Testing

@testable import ClusterFiles

@Suite("A node-1 that the user has made")
struct OriginalNodeTests {
    /// Makes node-1 with these files. An empty text stands for an executable file.
    private func plan(of files: [String: String], _ configuration: String? = nil) throws -> ClusterPlan {
        var plan: ClusterPlan?
        try withTemporaryLayout { layout in
            let folder = layout.nodePath("node-1")
            try Directory.create(folder)
            for (name, text) in files {
                try File.create("\(folder)/\(name)", with: Array(text.utf8), mode: text.isEmpty ? 0o755 : 0o644)
            }
            if let configuration { try File.create(layout.configFile, with: Array(configuration.utf8)) }
            plan = try ClusterPlan.load(layout)
        }
        return try #require(plan)
    }

    @Test(
        arguments: [
            (["index.js": "x", "main.py": "x"], ["node", "index.js"]),
            (["index.mjs": "x"], ["node", "index.mjs"]),
            (["main.py": "x"], ["python3", "main.py"]),
            (["node": ""], ["./node"]),
            (["node": "not executable", "package.json": #"{"scripts":{"start":"node x.js"}}"#], ["npm", "start"]),
        ] as [([String: String], [String])]
    )
    func theNodeRunsWhatItContains(files: [String: String], command: [String]) throws {
        let plan = try plan(of: files)
        #expect(plan.original == 1)
        #expect(plan.worker.command == command)
    }

    @Test(
        arguments: [["peer.js": "x"], ["package.json": "{}"], ["index.js": "x", ".supervisor-id": "x"]]
    )
    func anUnknownProgramOrAGeneratedFolderIsLeftAlone(files: [String: String]) throws {
        #expect(try plan(of: files) == ClusterPlan())
    }

    @Test func theOtherPortsFollowThatOfItsDotEnv() throws {
        let plan = try plan(of: ["index.js": "x", ".env": "PORT = 3001"])
        #expect(plan.node(1).port == 3001 && plan.node(3).port == 3003 && plan.pagePort == 3000)
    }

    @Test func theNodeCanBeDescribedInClusterYaml() throws {
        let files = ["peer.js": "x", ".env": "PORT=3001"]
        let plan = try plan(of: files, "template: ./node-1/\nworker: {command: [node, peer.js]}")
        #expect(plan.original == 1 && plan.basePort == 3000 && plan.worker.command == ["node", "peer.js"])
        let error = try #require(throws: APIError.self) { try self.plan(of: files, "template: node-1") }
        #expect(error.message.plain.contains("worker: {command: ["))
        let clash = try #require(throws: APIError.self) {
            try self.plan(of: ["index.js": "x", ".env": "PORT=3001"], "template: node-1\nbase_port: 5000")
        }
        #expect(clash.message.plain.contains("PORT=3001"))
    }
}
