import Posix
import Testing

@testable import ClusterFiles

@Suite struct SourceTreeTests {
    @Test func aProjectLacksWhatGitIgnoresAndWhatProgramsWrite() throws {
        try withTemporaryLayout { layout in
            let kept = ["a.c", "keep.gen", "src/build", "src/top.c", "docs/b.txt"]
            let left = [
                "a.gen", "top.c", "build/x.c", "src/own.c", "docs/a/b/c.tex", "docs/c.tex", "a.log", "node-1/a.c",
                ".hidden",
                "a.c~", "target/CACHEDIR.TAG", "target/a.rs", "node_modules/a.js",
            ]
            let rules = [
                ".gitignore": "# a.c\n*.gen \n!keep.gen\n/top.c\nbuild/\ndocs/**/*.tex\n",
                "src/.gitignore": "\u{FEFF}own.c\r\n",
            ]
            for path in kept + left + rules.keys {
                try Directory.createParents(of: layout.path(of: path))
                try File.create(layout.path(of: path), with: Array((rules[path] ?? "").utf8))
            }
            var tree = SourceTree()
            tree.addProject(at: layout.directory)
            #expect(Set(tree.files.keys) == Set(kept.map(layout.path)))
        }
    }
}
