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
        ("logs**/*.txt", "logs/old/a.txt", true), ("logs**/*.txt", "logsa.txt", true), ("**.l*g", "a/b.log", false),
        ("?.dat", "é.dat", true), ("a?b", "a/b", false), ("[^a-c]", "d", true), ("[!a]", "b", false),
        ("\\*", "a", false), ("a/**", "a", false), ("a/**", "a/b", true), ("../a", "a", false), ("a[", "a[", true),
        (String(repeating: "**/", count: 50) + "c", String(repeating: "a/", count: 50) + "b", false),
    ])
    func aPathIsIgnored(patterns: String, path: String, isIgnored: Bool) {
        #expect(DockerIgnore(Array(patterns.utf8), in: "/shop").ignores("/shop/\(path)") == isIgnored)
    }

    @Test(arguments: [
        ("!src/main.py", "src", true), ("!src/main.py", "lib", false), ("!*/main.py", "lib", true),
        ("!*.py", "lib", false), ("!**/keep", "a/b", true), ("!li**/keep", "lib/b", true), ("src/a", "src", false),
    ])
    func anExceptionMayLieBelowAFolder(pattern: String, folder: String, mayLie: Bool) {
        #expect(DockerIgnore(Array(pattern.utf8), in: "/shop").hasException(below: "/shop/\(folder)") == mayLie)
    }
}
