import ClusterConfig
import Testing

@testable import ClusterFiles

@Suite struct FileKindTests {
    @Test func theFirstRuleThatFitsDecidesTheKind() {
        let cases: [(String, FileEvidence, FileKind)] = [
            ("a.db", [.tracked, .writtenByNode], .data), ("a.py", .writtenByNode, .source),
            ("a.db", .declared, .source),
            ("a.jar", .tracked, .source), ("a.jar", .named, .artefact), ("a.js", .madeByBuild, .artefact),
            ("a.json", .imported, .source), ("a.log", .named, .data), ("1.json", .perNode, .data),
            ("a.json", .named, .unknown), ("config.json", .perNode, .source), ("a.yaml", .writtenByNode, .data),
        ]
        for (name, evidence, kind) in cases { #expect(FileKind(name, evidence) == kind, "\(name)") }
    }

    @Test(
        arguments: [
            ("a.py", 0o644, true), ("a.jar", 0o644, true), ("server", 0o755, true), ("server", 0o644, false),
            ("a.toml", 0o644, false), ("state.json", 0o644, false), ("state.json", 0o777, false),
        ] as [(String, UInt32, Bool)]
    )
    func codeIsNamedLikeAProgramOrIsExecutable(name: String, mode: UInt32, isCode: Bool) {
        #expect(FileKind.isCode(name, mode: mode) == isCode)
    }
}
