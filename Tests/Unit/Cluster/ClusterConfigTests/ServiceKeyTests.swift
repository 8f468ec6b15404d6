import Testing

@testable import ClusterConfig

struct ServiceKeyTests {
    private func plan(_ text: String) throws(ConfigErrors) -> ClusterPlan {
        try ClusterPlan.parse(text, file: "cluster.yaml", variables: ["TOKEN": "secret"])
    }

    @Test(arguments: [
        ("redis-server --save ''\n", ["redis-server", "--save", ""]),
        (#"a "b c"d '$e' {{number - 1}}"#, ["a", "b cd", "$e", "{{number - 1}}"]),
        ("a --b=c", ["a", "--b=c"]),
    ])
    func aTextIsSplitIntoWords(text: String, words: [String]) { #expect(CommandText.command(text) == words) }

    @Test(arguments: ["a $PORT", #"a "$PORT""#, "A=1 a", "a | b", "a\nb", "exec a", "a *.py", "a 'b", #"a b\ c"#])
    func otherSyntaxIsLeftToTheShell(text: String) { #expect(CommandText.command(text) == ["sh", "-c", text]) }

    @Test func whatAShellWouldSpoilIsNamed() throws {
        let list = "lists: {l: {each: a}}\nworker:\n  command: "
        #expect(throws: ConfigErrors.self) { try plan(list + "a $PORT {{list.l}}") }
        #expect(try plan(list + "date | tee started && a $PORT '{{list.l}}'").warnings.isEmpty)
        #expect(try plan(list + "a 2>&1 | tee a.log").warnings.count == 1)
    }

    @Test func ownKeysOverrideMergedOnesAndEarlierMappingsLaterOnes() throws {
        let worker = try plan(
            """
            x-a: &a {command: a, directory: a}
            x-b: &b {command: b, directory: b, env: [A=1=2, EMPTY=, TOKEN, UNSET]}
            x-unused: ${UNSET}
            worker:
              command: own
              <<: [*a, *b]
            """
        ).worker
        #expect(worker.command == ["own"] && worker.directory == "a")
        #expect(worker.environment == ["A": "1=2", "EMPTY": "", "TOKEN": "secret"])
    }

    @Test func theNewKeysAreReadBackAsTheyWereWritten() throws {
        let first = try plan(
            """
            hosts: separate
            health: {ready: check}
            hooks: {added: greet}
            worker: {command: a, directory: ., env_file: .env, publish: 4000, hostname: "{{role}}{{index}}"}
            roles:
              db: {directory: "{{name}}", publish: []}
              migrate: {job: always, env_file: [b.env, .env]}
              web: {nodes: 2, port: 80, ports: {admin: 90}, publish: ["127.0.0.1:8004:80/tcp", "9000:{{port.admin}}"]}
              front: {}
            """
        )
        #expect(try plan(first.yaml) == first)
        #expect(first.node(4).published == [8005: 80, 9001: 90] && first.pagePort == 3999)
        #expect(first.node(1).workingDirectory == "node-1" && first.node(4).configuredHostName == "web2")
        #expect(first.knownNodes(of: 1, existing: [1, 2]) == [1])
    }

    @Test(arguments: [
        ("depends_on: [b]", "write `after`"), ("working_dir: b", "write `directory`"),
        ("environment: {}", "write `env`"),
        ("healthcheck: {}", "write `health`"), ("replicas: 2", "write `nodes`"), ("ports: ['1:2']", "write `publish`"),
        ("publish: '53:53/udp'", "UDP ports cannot"), ("publish: '0.0.0.0:1:2'", "always published at localhost"),
        ("publish: [9000, '9000:1']", "twice"), ("nodes: 2, publish: [9000, 9001]", "which node-1 (a) publishes"),
        ("publish: '8000:8000'", "already uses"), ("nodes: 2, publish: 65535", "too high"),
        ("directory: ./node-2/data", "which `down` deletes"), ("hostname: a", "hosts: separate"),
        ("job: always, restart: {policy: always}", "must not restart"), ("job: always, publish: 1", "cannot publish"),
        ("todo: [name the program]", "roles.a still has a `todo`: name the program"),
    ])
    func aMistakeIsAnswered(keys: String, answer: String) {
        let error = #expect(throws: ConfigErrors.self) { try plan("roles: {a: {command: a, \(keys)}}") }
        #expect(error?.description.contains(answer) == true)
    }

    @Test(arguments: [
        ("env: [URL=postgres://u:p@db/shop]", true), ("env: [DB_HOST=db-1]", true), ("command: a --to=db:5432", true),
        ("command: a --master-host db", true), ("command: a db", false), ("command: uvicorn db:app", false),
        ("env: [URL=db://localhost/db]", false), ("env: [URL=http://db.example.org]", false),
    ])
    func aRoleAsAHostNeedsSeparateHosts(keys: String, warns: Bool) throws {
        let text = "worker: {command: a}\nroles:\n  db:\n  web:\n    \(keys)\n"
        #expect(try plan(text).warnings.isEmpty != warns)
        #expect(try plan(text + "hosts: separate").warnings.isEmpty)
    }
}
