import ClusterConfig
import Testing

/// The variables that cluster.yaml does not replace itself: those of scripts, and those of an `env_file`.
struct UnsetVariableTests {
    private struct MissingFile: Error {}

    private func errors(_ text: String, files: [String: String] = [:]) -> [String] {
        let bytes = Array(text.utf8)
        do {
            _ = try ClusterPlan.parse(bytes.span, file: "cluster.yaml", variables: ["SET": "1"]) { path in
                files[path].map { .success(Array($0.utf8)) } ?? .failure(MissingFile())
            }
            return []
        } catch {
            return error.list.map(\.message)
        }
    }

    @Test(arguments: ["app --password ${WORD}", #"cd .. && exec app "${WORD}" > log"#, "export A=1; app ${A}${WORD}"])
    func aScriptMustNotUseAVariableThatNothingSets(script: String) {
        let found = errors("worker:\n  command: \(script)")
        #expect(found.count == 1 && found[0].hasPrefix("the variable WORD is not set"))
    }

    @Test(arguments: [
        "app ${SET} ${PORT} ${PORT_CLIENT} ${NODE_ID} ${HOST} ${PWD} ${RANDOM} ${1} ${OF_ENV} ${OF_FILE} ${OF_NODE}",
        "app $WORD $${WORD} ${WORD:-a} ${WORD%b} \\${WORD}", "WORD=a; app ${WORD}", "for w in a b; do app ${w}; done",
        "read WORD < file; app ${WORD}", ". ./vars; app ${WORD}", "export $(cat vars); app ${WORD}",
        "true ${WORD:=a}; app ${WORD}", "[dotenv, run, sh, -c, 'app ${WORD}']",
    ])
    func aScriptMayUseTheVariablesOfItsShell(script: String) {
        let text = "worker:\n  env: {OF_ENV: a}\n  env_file: vars\n  command: \(script)"
        #expect(errors(text, files: ["vars": "OF_FILE=1", "templates/node/.env.template": "OF_NODE={{name}}"]) == [])
    }

    @Test func aFileMustNotUseAnUnsetVariable() {
        let found = errors("worker: {env_file: vars}", files: ["vars": "A=${SET}$WORD\nB='${WORD}'\nC=x${WORD}"])
        #expect(found.count == 1 && found[0].hasPrefix("vars:3: the variable WORD is not set"))
    }

    @Test func theBuildMayYetWriteTheFileThatSetsAVariable() {
        let text = "{hooks: {build: make}, worker: {env_file: vars, command: [app, '${WORD}']}}"
        #expect(errors(text) == [])
        #expect(errors(text, files: ["vars": "WORD=a"]) == [])
        #expect(errors(text, files: ["vars": ""]).count == 1)
    }

    @Test func aFileThatManyRolesShareCountsOnceAgainstTheLimit() {
        let roles = (1...50).map { "r\($0): {command: app}" }.joined(separator: ", ")
        let file = "A=\(String(repeating: "a", count: 100_000))\nB=${A}"
        #expect(errors("{worker: {env_file: vars}, roles: {\(roles)}}", files: ["vars": file]) == [])
        let found = errors("worker: {env_file: vars}", files: ["vars": file + "\nC=${A}${A}"])
        #expect(found.count == 1 && found[0].hasPrefix("vars:3: the variables expand to more than 256KiB"))
    }
}
