import Hashing
import JSON
import Posix
import Testing

@testable import ClusterFiles

struct SecretsTests {
    private func secrets(_ value: String, named name: String = "PASSWORD") -> Secrets {
        let secrets = Secrets()
        secrets.add(value, named: name)
        return secrets
    }

    @Test(arguments: [
        "LOG_LEVEL=info", "DB_PORT=5432", "AUTH_PORT=9000", "NODE_ENV=production", "REGION=eu-west-1",
        "DB=db1.example.org:5432", "REQUIRE_TOKEN=true", "KEYSPACE=shop", "KEY_FILE=/tmp/tmp.aB3xYz/key",
        "Content-Type=application/json", "API=http://127.0.0.1:8080/v1", "PASSWORD=abc",
    ])
    func aSettingStaysReadable(line: String) {
        let parts = line.split(separator: "=").map(String.init)
        #expect(secrets(parts[1], named: parts[0]).masked(line) == line)
    }

    @Test(arguments: [
        ("DB_PASSWORD", "hunter2", "***"), ("apiKey", "word", "***"), ("PIN", "1234567890", "***"),
        ("STRIPE", "sk_4eC39HqLyjWD", "***"), ("X", "/Ab3dE5gH7jK9mN1pQ3sT5vW7yZ=", "***"),
        ("URL", "postgres://app:p%40ss@db/shop", "postgres://app:***@db/shop"),
        ("URLS", "redis://:first@a,redis://:second@b", "redis://:***@a,redis://:***@b"),
        ("Authorization", "Bearer abcd", "Bearer ***"), ("DSN", "host=db password=hush", "host=db password=***"),
    ])
    func aSecretIsMasked(name: String, value: String, shown: String) {
        #expect(secrets(value, named: name).masked("with \(value).") == "with \(shown).")
    }

    @Test(arguments: ["ApiKey @", "https://@@sentry.example/12", "https://hooks.example.com/services/T0AA/@"])
    func aPartOfASecretIsMaskedByItself(form: String) {
        let value = form.replacing("@", with: "Xk29dLq0PzW81", maxReplacements: 1)
        #expect(secrets(value, named: "X").masked("key=Xk29dLq0PzW81") == "key=***")
    }

    @Test(arguments: [
        #"a"b\c <é&/"#, #"a\"b\\c \u003c\u00e9&\/"#, "a%22b%5Cc+%3C%C3%A9%26%2f", #"a&quot;b\c &lt;&#233;&amp;&#x2F;"#,
    ])
    func anEscapedSecretIsMasked(spelling: String) {
        #expect(secrets(#"a"b\c <é&/"#).masked("[\(spelling)]") == "[***]")
    }

    @Test(arguments: ["", "a:", "ab:", "abc:"])
    func aSecretInBase64IsMasked(user: String) {
        let masked = secrets("s3cr3t-w0rd-42").masked(Base64.encode(Array("\(user)s3cr3t-w0rd-42".utf8)))
        #expect(masked.contains("***") && masked.count < 14)
    }

    @Test func theStartOfASecretIsMaskedWhereATextWasCutOff() {
        let secrets = secrets("s3cr3t-w0rd-42-and-more")
        let padding = String(repeating: ".", count: 200)
        #expect(secrets.masked("said s3cr3…") == "said ***…")
        #expect(secrets.masked(padding + "s3cr3") == padding + "***")
        #expect(secrets.masked("said s3cr3t-w0rd-42 only") == "said *** only")
        #expect(secrets.masked(document: ["hex": "00733363723374"]) == ["hex": "00***"])
    }

    @Test func aDocumentKeepsItsKeysAndOurOwnWords() {
        let masked = secrets("write").masked(document: ["write": [["kind": "write", "text": "with write"]]])
        #expect(masked == ["write": [["kind": "write", "text": "with ***"]]])
    }

    @Test(arguments: [0, (1 << 20) - 13, (1 << 20) - 1])
    func aFileKeepsItsLayout(offset: Int) throws {
        let path = "/tmp/supervisor-secrets-\(UInt64.random(in: .min ... .max))"
        func contents(_ word: String) -> [UInt8] { [UInt8](repeating: 0xFF, count: offset) + word.utf8 + [0, 1] }
        try File.create(path, with: contents("s3cr3t-w0rd-42-x"))
        defer { _ = try? File.remove(path) }
        try secrets("s3cr3t-w0rd-42-x").mask(fileAt: path)
        let isMasked = try File.read(path, limitInBytes: 2 << 20) == contents("****************")
        #expect(isMasked)
    }
}
