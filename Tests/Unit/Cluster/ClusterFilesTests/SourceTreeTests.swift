import Posix
import Testing

@testable import ClusterFiles

@Suite struct SourceTreeTests {
    @Test func aProjectLacksWhatGitIgnoresAndWhatProgramsWrite() throws {
        try withTemporaryLayout { layout in
            let kept = ["a.c", "keep.gen", "src/build", "src/top.c", "docs/b.txt"]
            let left = [
                "a.gen", "top.c", "build/x.c", "src/own.c", "docs/a/b/c.tex", "docs/c.tex", "a.log", "node-1/a.c",
                ".hidden/a.c",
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
            let tree = ProjectSources(around: layout.directory, within: .seconds(600)).tree
            #expect(Set(tree.files.keys) == Set((kept + rules.keys).map(layout.path)))
        }
    }

    @Test(arguments: [
        (["../lib", "src/**", "!*.md"], ["../lib/c.py", "src/a.py", "src/deep/b.py"]),
        (["src/*.py"], ["src/a.py"]), (["*.md"], ["src/a.md", "top.md"]), ([".", "!src"], ["top.md"]),
        (["src/", "!src/deep", "!*.md", "top.md"], ["src/a.py", "top.md"]), ([], []),
        (["src", "!src/deep", "!*.md", "src/**/*.py"], ["src/a.py", "src/deep/b.py"]),
    ])
    func theLastPatternThatMatchesDecides(patterns: [String], expected: [String]) throws {
        try withTemporaryLayout { top in
            let layout = Layout(directory: top.path(of: "dev"))
            for name in [
                "../lib/c.py", "../lib/c.md", "src/a.py", "src/a.md", "src/deep/b.py", "top.md", "node-1/d.md",
                "node-1/.supervisor-id",
            ] {
                let path = File.normalised(layout.path(of: name))
                try Directory.createParents(of: path)
                try File.create(path, with: [])
            }
            try Directory.createLink(layout.path(of: "src/deep/circle"), to: "../..")
            let tree = SourceTree(SourcePatterns(patterns, in: layout.directory))
            #expect(tree.files.keys.map(layout.name).sorted() == expected)
        }
    }

    @Test(arguments: [("a/b", false), ("c/b", true), ("c/a/c/b", true), ("c/a/b", false)])
    func manyDoubleStarsDoNotMultiplyTheWork(ending: String, isMatched: Bool) {
        let patterns = SourcePatterns([String(repeating: "**/a/", count: 20) + "**/c/b"], in: "/shop")
        let path = "/shop/" + String(repeating: "a/", count: 60) + ending
        #expect((patterns.includes(path, foundIn: "/shop") == true) == isMatched)
    }
}
