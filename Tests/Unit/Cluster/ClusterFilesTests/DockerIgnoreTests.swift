import ClusterFiles
import Testing

@Suite("A .dockerignore leaves out what Docker leaves out")
struct DockerIgnoreTests {
    @Test(arguments: [
        ("logs", "logs/a/b", true), ("logs", "src/logs", false), ("/logs/", "logs", true), ("./logs", "logs", true),
        ("*.md", "a.md", true), ("*.md", "notes/a.md", false), ("*/tmp*", "a/tmp1/b", true), ("tmp?", "tmp12", false),
        ("**/*.go", "a.go", true), ("**/*.go", "a/b/c.go", true), ("**.log", "a/b.log", true),
        ("*.md\n!README.md", "README.md", false), ("!README.md\n*.md", "README.md", true),
        ("*\n!src/main.py", "src/main.py", false), ("*\n!src/main.py", "src/other.py", true),
        ("# a.py", "# a.py", false), ("  a.py \r\n", "a.py", true),
    ])
    func aPathIsIgnored(patterns: String, path: String, isIgnored: Bool) {
        #expect(DockerIgnore(Array(patterns.utf8), in: "/shop").ignores("/shop/\(path)") == isIgnored)
    }
}
