import ClusterConfig
import Testing

@testable import Planning

@Suite struct NodeDiffTests {
    /// Returns the facts of a node that was started with one cluster.yaml, after the file has been replaced by another.
    private func facts(from old: String, to new: String? = nil) throws -> NodeFacts {
        let started = try ClusterPlan.parse(old, file: "cluster.yaml", variables: [:]).node(.first)
        let wanted = try ClusterPlan.parse(new ?? old, file: "cluster.yaml", variables: [:]).node(.first)
        var facts = NodeFacts(started: started, wanted: wanted)
        facts.filled = (started, wanted)
        facts.program.atStart = [:]
        return facts
    }

    private func content(_ text: String) -> InputState { .content(Fingerprint(text: text)) }

    private func edit(_ file: String, in facts: inout NodeFacts, evidence: FileEvidence = .named) {
        facts.program.atStart?[.file("../\(file)")] = content("old")
        facts.program.now.all[.file("../\(file)")] = .init(
            state: content("new"),
            path: "/project/\(file)",
            evidence: evidence
        )
    }

    private func changes(_ facts: NodeFacts) -> [Change] { NodeDiff(facts, in: "/project").changes }

    private let server = "worker: {command: [python3, app.py]}"

    private func job(_ keys: String = "", kind: String = "always", command: String = "seed") -> String {
        "roles: {seed: {job: \(kind), command: [\(command)], \(keys)}, web: {command: [web]}}"
    }

    // MARK: Servers

    @Test func aNodeThatHasWhatIsWantedHasNoChanges() throws {
        #expect(changes(try facts(from: server)) == [])
    }

    @Test func eachKindOfEditHasItsOwnCase() throws {
        var facts = try facts(from: server, to: "worker: {command: [python3, app.py], env: {LEVEL: debug}}")
        edit("app.py", in: &facts)
        facts.folder.edited = [NodeFile(path: "app.toml", contents: [])]
        facts.folder.deleted = ["old.toml"]
        #expect(
            changes(facts) == [
                .setting(.variable("LEVEL")), .programFile("app.py"), .templateFile("app.toml", hasPlaceholders: false),
                .deletedFile("old.toml"),
            ]
        )
        #expect(changes(facts).names == ["env.LEVEL", "app.py", "app.toml", "old.toml (deleted)"])
    }

    @Test func aKeyThatNeedsNoNewProcessIsNoChange() throws {
        #expect(changes(try facts(from: server, to: server + "\nrestart: {policy: never}")) == [])
    }

    @Test func anotherCommandHidesTheFilesOfTheOldOne() throws {
        var facts = try facts(from: server, to: "worker: {command: [node, app.js]}")
        edit("app.py", in: &facts)
        #expect(changes(facts) == [.setting(.command)])
    }

    @Test func aFileNamedLikeAKeyIsNotTakenForTheKey() throws {
        var facts = try facts(from: server)
        edit("command", in: &facts, evidence: .executable)
        edit("app.py", in: &facts)
        #expect(Set(changes(facts)) == [.programFile("command"), .programFile("app.py")])
    }

    @Test func aFileThatANodeWritesIsAnOutput() throws {
        var facts = try facts(from: server)
        edit("store.bin", in: &facts)
        #expect(changes(facts) == [.programFile("store.bin")])
        facts.program.outputsOfAnyNode = [.file("../store.bin")]
        let diff = NodeDiff(facts, in: "/project")
        #expect(diff.changes == [])
        #expect(diff.program.outputs == ["/project/store.bin"])
        #expect(diff.program.paths == [])
    }

    @Test func aProgramThatHasGoneIsMissing() throws {
        var facts = try facts(from: server)
        edit("app.py", in: &facts)
        facts.program.now.all[.file("../app.py")]?.state = .missing
        #expect(NodeDiff(facts, in: "/project").program.missing == ["../app.py"])
    }

    @Test func aShellVariableIsAChangeOnlyIfTheCommandReadsIt() throws {
        var facts = try facts(from: server)
        facts.otherShellVariables = ["EDITOR", "LEVEL"]
        facts.program.atStart = [.variable("LEVEL"): content("info")]
        facts.program.now.all[.variable("LEVEL")] = .init(state: content("debug"))
        let diff = NodeDiff(facts, in: "/project")
        #expect(diff.changes == [.variable("LEVEL")])
        #expect(diff.otherShellVariables == ["EDITOR"])
    }

    // MARK: Jobs

    @Test func onlyAJobThatRunsAlwaysGetsOutOfDate() throws {
        #expect(changes(try facts(from: job(), to: job(command: "fill"))) == [.setting(.command)])
        #expect(changes(try facts(from: job(kind: "once"), to: job(kind: "once", command: "fill"))) == [])
        #expect(changes(try facts(from: job("nodes: 0"), to: job("nodes: 0", command: "fill"))) == [])
    }

    @Test func theEditsOfAJobThatRunsOnceAreOnlyShown() throws {
        var facts = try facts(from: job(kind: "once"))
        edit("seed.py", in: &facts)
        facts.commandOfLastRun = ["earlier"]
        let diff = NodeDiff(facts, in: "/project")
        #expect(diff.changes == [])
        #expect(diff.editsOfOnceJob == [.setting(.command), .programFile("seed.py")])
        #expect(diff.program.paths == ["/project/seed.py"])
    }

    // MARK: Names

    @Test func aChangeThatFollowsFromAnotherIsNotNamed() {
        let moved: [Change] = [.setting(.port), .templateFile(".env", hasPlaceholders: true)]
        #expect(moved.names == ["port"])
        let deleted: [Change] = [.programFile("a.py"), .deletedFile("a.py")]
        #expect(deleted.names == ["a.py (deleted)"])
        let twice: [Change] = [.programFile("a.py"), .templateFile("a.py", hasPlaceholders: false)]
        #expect(twice.names == ["a.py"])
    }
}
