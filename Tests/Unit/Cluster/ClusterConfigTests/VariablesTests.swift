import ClusterConfig
import Testing

@Suite struct VariablesTests {
    private static let variables = ["NAME": "lab", "EMPTY": "", "COUNT": "5", "TRICKY": "a: {b: [1]}\nc: 2"]

    private func value(_ text: String) throws -> String? {
        let plan = try plan("worker: {env: {X: '\(text)'}}", variables: Self.variables)
        return plan.worker.environment["X"]
    }

    @Test(arguments: [
        ("${NAME}", "lab"), ("a ${NAME} b ${COUNT}", "a lab b 5"), ("${EMPTY}", ""),
        ("${NAME:-x}", "lab"), ("${EMPTY:-x}", "x"), ("${NONE:-x}", "x"), ("${NONE:-}", ""),
        ("${NONE:-a b:-c}", "a b:-c"),
        ("${NAME-x}", "lab"), ("${EMPTY-x}", ""), ("${NONE-x}", "x"),
        ("${NAME:?why}", "lab"), ("${EMPTY?why}", ""),
        ("${NAME:+x}", "x"), ("${EMPTY:+x}", ""), ("${EMPTY+x}", "x"), ("${NONE+x}", ""),
        ("${NONE:-${NAME}}!", "lab!"), ("${NONE:-${OTHER:-${COUNT}}}", "5"), ("${NONE:-$${NAME}}", "${NAME}"),
        ("$${NAME}", "${NAME}"), ("$NAME $$ $", "$NAME $$ $"), ("$$${NAME}", "$${NAME}"), ("}${NAME}{", "}lab{"),
        ("${TRICKY}", "a: {b: [1]}\nc: 2"),
    ])
    func variablesAreReplaced(text: String, expected: String) throws {
        #expect(try value(text) == expected)
    }

    @Test func theyAreNumbersWhereNumbersAreExpected() throws {
        #expect(try plan("nodes: ${COUNT}", variables: Self.variables).nodes == 5)
        #expect(try plan("nodes: ${NONE:-7}").nodes == 7)
        #expect(
            try plan("restart: {limit: {count: \"${COUNT}\"}}", variables: Self.variables).lifecycle.limit?.count == 5
        )
        #expect(try plan("name: ${NAME}", variables: Self.variables).name == "lab")
        #expect(try plan("health: {interval: '${T:-2s}'}").lifecycle.health?.interval == .seconds(2))
    }

    @Test func aVariableThatOnlyEnvSetsIsExplained() throws {
        let fixed = try errors("worker: {command: [app, '${LEVEL}'], env: {LEVEL: 5}}")
        #expect(fixed.count == 1 && fixed[0].contains("but not from `env`"))
    }

    @Test(arguments: [
        "worker: {env: {A: '${WORD}'}}", "worker: {env: ['A=${WORD}']}", "worker: {command: [app, '-p${WORD}']}",
        "worker: {env: {A: '${NONE:-${WORD}}'}}", "hooks: {build: [make, '${WORD}']}",
        "health: {ready: [a, '${WORD}']}",
        "roles: {a: {command: [a, '${WORD}']}}", "overrides: {node-1: {env: {A: '${WORD}'}}}",
        #"worker: {command: [sh, -c, "app '${WORD}'"]}"#,
    ])
    func anUnsetVariableIsAnErrorEverywhere(text: String) throws {
        let found = try errors(text)
        #expect(found.count == 1 && found[0].contains("the variable WORD is not set; set it, or write"))
    }

    @Test func thePlanNamesTheVariablesThatItMayRead() throws {
        let text = #"{name: "${A:-${B:-b}}", worker: {env: [C, D=1], command: "app $E"}}"#
        #expect(try plan(text).variableNames == ["A", "B", "C", "E"])
    }

    @Test(arguments: [
        (
            "nodes: ${NODES}",
            "cluster.yaml:1:8: the variable NODES is not set; set it, or write ${NODES:-default}. "
                + "To pass the text to the program unchanged, write $${NODES}"
        ),
        ("nodes: ${EMPTY:?how many?}", "cluster.yaml:1:8: the variable EMPTY is not set: how many?"),
        ("nodes: ${NODES", "cluster.yaml:1:8: '${NODES' has no closing brace; write $${ for a literal ${"),
        (
            "nodes: ${}",
            "cluster.yaml:1:8: '${}' is not a variable; expected a name such as ${HOME}, or $${ for a literal ${"
        ),
        (
            "nodes: ${NAME/a/b}",
            "cluster.yaml:1:8: '${NAME/a/b}' is not supported; expected ${NAME}, ${NAME:-default} or ${NAME:?reason}"
        ),
        (
            "worker: {command: [node, ${FILE}]}",
            "cluster.yaml:1:27: ',' or ']' is expected; quote a value with a variable, as in \"${NAME}\""
        ),
        ("nodes: ${NAME}", "cluster.yaml:1:8: nodes is 'lab'; expected a whole number from 1 to 1000"),
    ])
    func whatIsWrongIsSaidOnce(text: String, error: String) throws {
        #expect(try errors(text, variables: Self.variables) == [error])
    }

    private func command(_ list: String) throws -> (words: [String], warnings: [String]) {
        let plan = try plan("worker: {ports: [admin], command: \(list)}", variables: ["NAME": "lab", "PORT": "3000"])
        return (try plan.node(2).filled(among: [plan.node(2)]).program.command, plan.warnings)
    }

    @Test(arguments: [
        (
            #"[sh, -c, "x=1; echo ${PORT} ${x%b} ${#x} ${A:-d} ${NAME}"]"#,
            "x=1; echo ${PORT} ${x%b} ${#x} ${A:-d} ${NAME}"
        ),
        (#"[env, /bin/bash, -eo, pipefail, -lc, "echo ${PORT} $${PORT}"]"#, "echo ${PORT} ${PORT}"),
        (#"[sh, -c, "echo '${NAME}' \"'${NAME}'\" # it's\n${x}"]"#, "echo 'lab' \"'${NAME}'\" # it's\n${x}"),
        (#"[sh, -c, "echo $1", sh, "${NAME}"]"#, "lab"),
        (#"[sh, start.sh, -c, "${NAME}"]"#, "lab"),
        (#"[serve, "${PORT:-80} ${PORT_ADMIN} ${NODE_ID}"]"#, "4002 5002 node-2"),
        (#"[docker, "{{.Names}} {{range .X}}{{end}} {{port}} {{"]"#, "{{.Names}} {{range .X}}{{end}} 4002 {{"),
    ])
    func aProgramKeepsItsOwnVariablesAndBraces(list: String, last: String) throws {
        let (words, warnings) = try command(list)
        #expect(words.last == last)
        #expect(warnings == [])
    }

    @Test(arguments: ["pa${ss", "${sys:user}", "{{hostname}}"])
    func whatMayBeAMistakeIsPassedOnWithAWarning(text: String) throws {
        let (words, warnings) = try command("[x, '\(text)']")
        #expect(words == ["x", text])
        #expect(warnings.map { $0.hasPrefix("cluster.yaml:1:39: this is passed to the program unchanged") } == [true])
    }

    @Test func aProgramsVariableCanBeDemanded() throws {
        #expect(try errors("worker: {env: {A: '${B:?ask}'}}") == ["cluster.yaml:1:19: the variable B is not set: ask"])
    }

    @Test func nestingIsLimited() throws {
        let text = String(repeating: "${A:-", count: 20) + String(repeating: "}", count: 20)
        #expect(try errors("name: \(text)").first?.contains("nested too deeply") == true)
    }

    @Test func aPortWithANumberHasItsVariableToo() throws {
        let text = #"{hosts: separate, worker: {ports: {client: 2379}, command: [serve, "${PORT_CLIENT}"]}}"#
        #expect(try ClusterPlan.parse(text, file: "", variables: [:]).worker.command == ["serve", "{{port.client}}"])
    }
}
