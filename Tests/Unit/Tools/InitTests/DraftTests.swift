import Basics
import ClusterConfig
import Posix
import Testing
import YAML

@testable import Init

@Suite("A compose file or a Procfile becomes a draft")
struct DraftTests {
    /// Returns the draft, and checks that it has no other errors than its gaps.
    private func translate(_ text: String, named name: String = "compose.yaml", beside files: [String: String] = [:])
        throws -> Draft
    {
        let draft = try DraftInput(
            path: "/shop/\(name)",
            contents: Array(text.utf8),
            clusterDirectory: "/shop",
            read: { path in files[String(path.dropFirst("/shop/".count))].map { Array($0.utf8) } },
            exists: { path in files.keys.contains { "/shop/\($0)".isWithin(File.normalised(path)) } }
        ).draft()
        var errors: [ConfigError] = []
        do {
            let variables = DotEnv(Array((files[".env"] ?? "").utf8)).values
            _ = try ClusterPlan.parse(draft.text, file: "cluster.yaml", variables: variables)
        } catch {
            errors = error.list
        }
        #expect(errors.count == draft.gaps.count)
        for (error, gap) in zip(errors, draft.gaps) { #expect(error.message.contains(gap.text)) }
        return draft
    }

    @Test(arguments: [
        (#"command: 'say "a b" * $$HOME'"#, #"command: [say, "a b", "*", "$HOME"]"#),
        ("entrypoint: [serve], command: a b", "command: [serve, a, b]"),
        ("command: --fast", #"command: [TODO, "--fast"]"#),
        ("command: serve, environment: [a.b=1]", #"command: [env, "a.b=1", serve]"#),
        ("environment: {A: '$B $${C} {{port}} ${PORT:-1}'}", #"A: "${B:-} $${C} {{{{port}} 1""#),
        ("environment: {PORT: 7100}", "port: 7100"),
        ("environment: ['A=${B}']", "B is not set in .env"),
        ("ports: ['127.0.0.1:8000-8001:80-81']", #"publish: ["8000:80", "8001:81"]"#),
        ("ports: [{target: 80, published: '${P:-8080}'}]", #"publish: ["8080:80"]"#),
        ("ports: ['5353:53/udp']", "UDP ports cannot be published"),
        ("ports: ['8000:80', '8001:81'], deploy: {replicas: 2}", "each node needs its own port"),
        ("command: serve --dir=/data", "if /data is a path in the container"),
        ("env_file: [{path: a.env, required: false}]", "if you create it"),
        ("restart: unless-stopped", "restart: {policy: always}"),
        ("stop_grace_period: 1m30s", "timeout: 90s"),
        ("container_name: shop_app", "hostname: shop_app"),
        ("hostname: a, networks: {back: {aliases: [b]}}", "the host name b will not resolve"),
        ("labels: [a], mem_limit: 1g", "# Left out: labels, mem_limit."),
        ("privileged: true", "compose.yaml:1 has `privileged: true`"),
    ])
    func aSettingIsTranslatedOrNamed(setting: String, expected: String) throws {
        let text = try translate("services: {app: {image: app, \(setting)}}").text
        #expect(text.contains(expected))
    }

    @Test func onlyAnEvidentPortIsAwaited() throws {
        let compose = """
            services:
              db: {image: store, healthcheck: {test: exit 1}}
              web: {build: ., environment: ["URL=sql://db:1234@db:5433/shop"]}
              worker: {extends: web, command: work}
            """
        let dockerfile = "FROM a AS base\nEXPOSE 8000\nFROM base\nCMD [\"serve\", \\\n \"all\"]"
        let roles = try #require(
            YAMLNode.parse(translate(compose, beside: ["Dockerfile": dockerfile]).text)["roles"]?.entries
        )
        let values = { (key: String) in roles.map { $0.value[key]?.quotation ?? "" } }
        #expect(values("port") == ["5433", "8000", ""])
        #expect(values("health") == ["", "", "{check: none}"])
        #expect(values("command") == ["[TODO]", "[serve, all]", "[work]"])
    }

    @Test func aMountedFileIsReachedFromTheFolderOfTheNode() throws {
        let compose = "services: {a: {image: a, command: load -f /mnt/plan.py, volumes: ['./tests:/mnt:ro']}}"
        let text = try translate(compose, beside: ["tests/plan.py": ""]).text
        #expect(text.contains("./mnt/plan.py]") && text.contains("tests:mnt") && !text.contains("does not mount"))
    }

    @Test(arguments: [
        ("ENV A=a,\\\nb", "a,b"), ("ENV A=\"a \\\n  b\"", "a   b"), (#"ENV A="^\d\"""#, #"^\d""#),
        ("ENV A a  'b'", "a  b"),
        ("ENV B=1\nENV A='$B'\\$B\"$B\"c", "$B$B1c"), ("ENV B=1\nENV B=2 A=$B", "1"),
    ])
    func aVariableHasTheValueThatDockerGivesIt(lines: String, value: String) {
        #expect(Dockerfile(Array("FROM a\n\(lines)".utf8), target: nil, arguments: [:])?.environment["A"] == value)
    }

    @Test(arguments: [("${A:-{}}", "1"), ("${B:-{}}", "{}"), (#""$A"b"#, "1b"), ("$$A", "$A"), ("${PWD}x", "/shopx")])
    func anArgumentHasTheValueThatComposeGivesIt(word: String, value: String) throws {
        let text = try translate("services: {a: {command: 'say \(word)'}}").text(withRemarks: false)
        #expect(try ClusterPlan.parse(text, file: "", variables: ["A": "1"]).node(1).worker.command == ["say", value])
    }

    @Test func foremanReplacesVariablesInQuotesButNotInItsFile() throws {
        let draft = try translate("web: serve ':$PORT $1'", named: "Procfile", beside: [".env": "KEY=a$$b"])
        #expect(draft["web"]["command"] == .text(#"serve ':'"$PORT"' $1'"#))
        #expect(draft.text.contains("has a `$` in KEY"))
    }

    @Test func onlyFoldersOfTheProjectAreCreated() throws {
        let compose = "services: {a: {volumes: ['./data:/a', './a.conf:/b', '/srv/data:/c', './node-1/data:/d']}}"
        let draft = try translate(compose)
        #expect(draft.missingFolders == ["/shop/data", "/shop/volumes/srv/data"])
        #expect(draft["a"]["keep_data"] == .yaml("true"))
    }

    @Test func valuesThatTheDraftCannotRewriteAreGaps() throws {
        let compose = "services: {a: {command: serve $TWO $NONE, volumes: ['./store:/data']}}"
        let text = try translate(compose, beside: [".env": "TWO=a b\nNONE=\nLOG=/data/log"]).text
        #expect(text.contains("LOG in .env is a path in the container") && text.contains("empty or contains spaces"))
    }

    @Test func aFileThatIsCopiedIntoAFolderDoesNotStandForThatFolder() throws {
        let files = ["Dockerfile": "FROM a\nADD main.js /app/", "main.js": ""]
        let draft = try translate("services: {a: {build: ., command: node /app/main.js /app}}", beside: files)
        #expect(draft["a"]["command"] == .list(["node", "./app/main.js", "/app"]))
    }

    @Test(arguments: [
        ("WORKDIR /app\nCOPY a.py .\nCOPY . .", "", [".:."]),
        ("WORKDIR /app\nCOPY src/ lib\nCOPY a.py conf/\nCOPY a.py b.py", "", ["src:lib", "a.py:conf/", "a.py:b.py"]),
        ("WORKDIR /app\nCOPY [\"a.py\", \"src\", \"./\"]\nADD https://example.org/a .", "", ["a.py:.", "src:."]),
        ("COPY . /app\nWORKDIR /app/src", "", ["none:src", ".:."]),
        ("WORKDIR /app\nCOPY . .\nRUN mkdir -m 700 keys; cd src && mkdir other", "", ["none:keys", ".:."]),
        ("WORKDIR /app\nCOPY . .", "volumes: ['v:/src'], command: a /src/log", [".:.", "none:mnt/src"]),
        ("WORKDIR /app\nCOPY . .", "volumes: ['./db:/app/state']", [".:.", "!./db", "db:state:link"]),
        ("WORKDIR /app\nCOPY . .", "volumes: ['./a.py:/app/.env']", [".:.", "a.py:.env"]),
        ("WORKDIR /app\nCOPY src src\nRUN tsc\nCMD node dist/main.js", "", ["src:src", "dist:dist"]),
        (
            "RUN mkdir /data /out && cc -o /out/a\nFROM scratch\nCOPY --from=0 /data /data\nCOPY --from=0 /out/a /a",
            "command: /a /data", ["none:data", "a:a"]
        ),
        ("WORKDIR /app\nCOPY a.py .\nCOPY --from=busybox /bin/sh /bin/sh", "", ["a.py:."]),
    ])
    func theTemplateHasWhatTheContainerHas(instructions: String, settings: String, entries: [String]) throws {
        let files = ["Dockerfile": "FROM a\n\(instructions)\nENV HOME=.", "a.py": "", "src/main.py": ""]
        let draft = try translate("services: {a: {build: ., \(settings)}}", beside: files)
        #expect(draft["a"]["template"] == .list(entries))
    }

    @Test(arguments: [
        ("image: redis, volumes: ['./data:/data']", true), ("image: redis, volumes: ['./data:/data:ro']", false),
        ("build: ., volumes: ['./data:/data']", false), ("build: ., volumes: ['data:/data']", true),
        ("build: ., volumes: ['/data']", false),
        ("image: a, volumes: ['/var/run/docker.sock:/run/docker.sock']", false),
    ])
    func onlyAStoreKeepsItsFolder(settings: String, keepsData: Bool) throws {
        let draft = try translate("services: {a: {\(settings)}}", beside: ["Dockerfile": "FROM a"])
        #expect((draft["a"]["keep_data"] != nil) == keepsData)
    }

    @Test(arguments: [
        ("command: sh -c 'say $QUOTED'", "writes the value of QUOTED into the script"),
        ("command: sh -c 'PLAIN=2; say $PLAIN'", "writes the value of PLAIN into the script"),
        ("env_file: own.env", "own.env both sets and uses PLAIN"),
        ("command: say $PLAIN", "a will get variables from .env that Compose did not pass on (PLAIN and QUOTED)"),
    ])
    func aValueThatMayDifferIsAGap(setting: String, gap: String) throws {
        let files = [".env": "PLAIN=1\nQUOTED=\"'secret'\"", "own.env": "PLAIN=2\nOTHER=${PLAIN}"]
        let draft = try translate("services:\n  a:\n    \(setting)", beside: files)
        #expect(draft.gaps.contains { $0.text.contains(gap) })
        #expect(!draft.text.contains("secret"))
    }

    @Test func unreadFilesAreGaps() throws {
        let draft = try translate(
            "{include: [b.yaml], services: {a: {image: a}}}",
            beside: ["compose.override.yml": ""]
        )
        let general = draft.gaps.filter { $0.role == nil }
        #expect(general.count == 2)
    }

    @Test func servicesGetValidNamesAndKeepTheirNumbers() throws {
        let services = ["Web", "web", "leader", "node-1"].map { "\($0): {image: a}" }.joined(separator: ", ")
        let names = try translate("services: {\(services)}").roles.map(\.name)
        #expect(names == ["node_1", "web2", "web", "the_leader"])
    }

    @Test(arguments: [("serve -p ${PORT:-1}", true), ("serve $PORT_B", false), ("PORT=1 sh -c 'serve $PORT'", false)])
    func aProcessIsAwaitedIfItGetsItsPort(command: String, isAwaited: Bool) throws {
        let text = try translate("web: \(command)", named: "Procfile").text
        #expect(text.contains("check: none") != isAwaited)
    }

    @Test(arguments: [
        ("PORT=3000 serve", 3000), ("env A=b PORT=3000 sh -c 'serve $PORT'", 3000), ("PORT=3000 serve $PORT", 5000),
        ("PORT='3000' serve", 3000), ("serve PORT=3000", 5000), ("PORT=5100 serve", 5000), ("PORT=70000 serve", 5000),
    ])
    func aProcessKeepsThePortThatItAssigns(command: String, port: Int) throws {
        let text = try translate("web: \(command)\nworker: work", named: "Procfile").text
        #expect(try YAMLNode.parse(text)["roles"]?["web"]?["port"]?.quotation == "\(port)")
    }

    @Test(arguments: [("redis-cli ping", false), ("sh -c 'redis-cli ping'", false), ("sh start.sh", true)])
    func aClientGetsNoAdviceForServers(command: String, isAdvised: Bool) throws {
        let text = try translate("services: {a: {image: redis, command: \(command)}}").text
        #expect(text.contains("--protected-mode") == isAdvised)
    }

    @Test(arguments: [
        ("Procfile", "web: a\nworker b"), ("Procfile", "web: a\nweb: b"), ("compose.yaml", "services:\n  - a"),
        ("compose.yaml", "services:\n  a: {extends: a}"),
    ])
    func anErrorHasItsLine(name: String, text: String) {
        let error = #expect(throws: YAMLError.self) { try translate(text, named: name) }
        #expect(error?.line == 2)
    }
}
