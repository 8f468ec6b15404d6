import ClusterConfig
import ClusterFiles
import EventLoop
import Posix
import Testing

@testable import Daemon
@testable import NodeDisk

@Suite struct ProgramScanTests {
    /// Returns the names of the inputs of node-1, in a project with these files and no programs in the PATH.
    private func inputs(_ command: String, _ files: [String: String]) throws -> [String] {
        var names: [String] = []
        try withTemporaryLayout { layout in
            for (path, text) in files {
                try Directory.createParents(of: layout.path(of: path))
                try File.create(layout.path(of: path), with: Array(text.utf8))
            }
            let plan = try ClusterPlan.parse("worker: {command: \(command)}", file: "cluster.yaml", variables: [:])
            let scan = ProgramScan(
                layout,
                Templates([try TemplateFolder(.usual, nil, fingerprints: .now())], layout),
                try EventLoop()
            )
            names = scan.inputs(of: plan.node(1), environment: ["PATH": "/nonexistent", "A": "1"]).all.filter(
                \.value.state.exists
            ).keys.map(\.text).sorted()
        }
        return names
    }

    @Test func pythonsImportsAreFollowedThroughPackages() throws {
        let files = [
            "app.py": "import os, util\nfrom net import (  # formatted\n    peer,\n)", "util.py": "",
            "net/__init__.py": "",
            "net/peer.py": "from . import wire\nfrom ..util import x", "net/wire.py": "", "net/unused.py": "",
            "other.py": "",
        ]
        let expected = ["../app.py", "../net/__init__.py", "../net/peer.py", "../net/wire.py", "../util.py"]
        #expect(try inputs("[python3, ../app.py]", files) == expected)
        #expect(try inputs("[sh, -c, 'cd .. && python3 -m app']", files) == expected)
    }

    @Test(arguments: [
        "cd ..; uvicorn shop.main:app", "uvicorn --app-dir=.. shop.main:app", "cd ..; celery -A shop.main worker",
    ])
    func aLauncherNamesAModule(script: String) throws {
        #expect(try inputs("[sh, -c, '\(script)']", ["shop/main.py": "", "worker.py": ""]) == ["../shop/main.py"])
    }

    @Test func goReadsReplacedModulesAndEmbeddedFiles() throws {
        let files = [
            "app/go.mod": "replace lib => ../lib", "app/main.go": "//go:embed web", "app/web/a.txt": "",
            "lib/go.mod": "", "lib/a.go": "",
        ]
        #expect(try inputs("[go, run, ../app]", files) == files.keys.map { "../\($0)" }.sorted())
    }

    @Test func npmLeadsToTheScriptAndItsModulesButNotToData() throws {
        let files = [
            "package.json": #"{"scripts": {"start": "node src/main"}}"#, "src/lib/index.js": "", "src/peer.mjs": "",
            "src/main.js": "const l = require('./lib'); read('./pool.json')\nimport { a } from \"./peer.mjs\"",
            "src/pool.json": "",
        ]
        let expected = ["../package.json", "../src/lib/index.js", "../src/main.js", "../src/peer.mjs"]
        #expect(try inputs("[npm, start]", files) == expected)
    }

    @Test func nodeRunsTheMainFileOfAFolder() throws {
        #expect(try inputs("[node, ..]", ["package.json": #"{"main": "app"}"#, "app.js": ""]) == ["../app.js"])
    }

    @Test func compilersThatRunReadTheirProject() throws {
        let files = ["go.mod": "", "cmd/node/main.go": "", "raft/log.go": "", "raft/log_test.go": "", "README.md": ""]
        #expect(try inputs("[go, run, ../cmd/node]", files) == ["../cmd/node/main.go", "../go.mod", "../raft/log.go"])
        #expect(
            try inputs("[cargo, run]", ["Cargo.toml": "", "src/a.rs": "", "target/b.rs": ""]) == [
                "../Cargo.toml", "../src/a.rs",
            ]
        )
    }

    @Test func settingsAndClassPathsCountButOutputsAndDatabasesDoNot() throws {
        let files = ["classes/A.class": "", "a.toml": "", "a.db": "", "out.json": "", "data/1.json": ""]
        let script = "java -cp ../classes:x A --config=../a.toml ../a.db ../data $A $UNSET > ../out.json"
        #expect(try inputs("[sh, -c, '\(script)']", files) == ["$A", "../a.toml", "../classes/A.class"])
    }

    @Test func aScriptMayChangeItsFolderOften() throws {
        let script = String(repeating: "cd ../a; make; cd ../node-1\n", count: 40) + "cd ../a; python3 main.py"
        #expect(
            try inputs("[sh, ../run.sh]", ["run.sh": script, "a/main.py": "", "node-1/x": ""]) == [
                "../a/main.py", "../run.sh",
            ]
        )
    }

    @Test func jsonOfANodesOwnIsData() throws {
        let files = ["node-1.json": "", "peers.json": ""]
        #expect(try inputs("[db, '../{{name}}.json', ../peers.json]", files) == ["../peers.json"])
    }

    @Test func scriptsThatCallEachOtherEnd() throws {
        #expect(try inputs("[sh, ../a.sh]", ["a.sh": "sh ../b.sh", "b.sh": ". ../a.sh"]) == ["../a.sh", "../b.sh"])
    }
}
