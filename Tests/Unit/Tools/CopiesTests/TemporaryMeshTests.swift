import ClusterConfig
import ClusterFiles
import Posix
import TestSupport
import Testing

import CommandKit
@testable import Copies

@Suite struct TemporaryMeshTests {
    private func withMesh(of files: [String: String], _ body: (TemporaryMesh, ClusterPlan) throws -> Void) throws {
        try withTemporaryFolder { folder in
            for (path, text) in files {
                try Directory.createParents(of: "\(folder)/\(path)")
                try File.create("\(folder)/\(path)", with: Array(text.utf8))
            }
            let plan = try ClusterPlan.load(Layout(directory: folder))
            let mesh = try TemporaryMesh(forHunting: plan, in: Layout(directory: folder))
            defer { #expect(throws: Never.self) { try mesh.delete() } }
            try body(mesh, plan)
            for (path, contents) in files { #expect(try text(at: "\(folder)/\(path)") == contents) }
        }
    }

    private func text(at path: String) throws -> String {
        String(decoding: try File.read(path, limitInBytes: 4_096), as: UTF8.self)
    }

    @Test(arguments: [("on", WirePolicy.all), ("off", .off)])
    func huntKeepsTheWholeCluster(wire: String, expected: WirePolicy) throws {
        let yaml = "nodes: 5\nwire: \(wire)\nhooks: {ready: [date]}\noverrides: {node-4: {public: false}}\n"
        try withMesh(of: ["cluster.yaml": yaml]) { mesh, plan in
            let own = try ClusterPlan.load(mesh.layout)
            #expect(own.nodes == 5 && own.hooks == plan.hooks && own.overrides == plan.overrides)
            #expect(own.wire == expected && own.pagePort == nil && own.basePort != plan.basePort)
        }
    }

    @Test func huntClonesNodeOneWithoutItsTransactions() throws {
        let files = [
            "cluster.yaml": "template: node-1\nworker: {command: [node, index.js]}\n", "node-1/index.js": "",
            "node-1/transactions.json": #"[{"a":1}]"#, "node-1/known-peers.json": #"["ws://localhost:4003"]"#,
        ]
        try withMesh(of: files) { mesh, _ in
            let pool = try text(at: "\(mesh.plan.templateFolders[0])/transactions.json")
            let peers = try text(at: "\(mesh.plan.templateFolders[0])/known-peers.json")
            #expect(pool == "[]" && peers == #"["\#(mesh.node(3).address)"]"#)
        }
    }
}
