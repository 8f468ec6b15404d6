import ClusterConfig
import Posix
import TestSupport
import Testing

@testable import ClusterFiles

@Suite("A folder is skipped or linked only on enough evidence")
struct DependencyFolderTests {
    @Test(arguments: [
        // The name, and whether the folder is never the user's, may be foreign, is an installation, and is linked.
        ("node_modules", [true, true, true, true]),
        ("site-packages", [true, true, true, true]),
        ("dist-packages", [true, true, true, true]),
        ("__pycache__", [true, true, true, true]),
        ("vendor", [false, true, true, true]),
        ("venv", [false, true, true, false]),
        (".venv", [false, true, true, false]),
        ("target", [false, true, false, false]),
        ("build", [false, false, false, false]),
        ("dist", [false, false, false, false]),
        ("data", [false, false, false, false]),
    ])
    func aNameAlone(name: String, expected: [Bool]) {
        let path = "/no-such-project/\(name)"
        let answers = [
            NameHint.isInPackage("\(path)/file"), NameHint.mayBeForeign(folder: name),
            DependencyFolder(path)?.isInstallation == true, DependencyFolder.isLinked(path),
        ]
        #expect(answers == expected)
    }

    @Test(arguments: [
        ("env", "pyvenv.cfg", true), ("env", "conda-meta", true), ("target", "CACHEDIR.TAG", true),
        (".pytest_cache", "CACHEDIR.TAG", false), ("venv", "notes.txt", false), ("target", "app.jar", false),
    ])
    func aMarkInTheFolder(name: String, entry: String, isLinked: Bool) throws {
        try withTemporaryFolder { project in
            try Directory.create("\(project)/\(name)", mode: 0o700)
            try File.create("\(project)/\(name)/\(entry)", with: [])
            #expect(DependencyFolder.isLinked("\(project)/\(name)") == isLinked)
        }
    }
}
