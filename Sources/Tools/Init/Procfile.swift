import Basics
import ClusterConfig
import YAML

/// A file with a line `NAME: COMMAND` for each process. The processes share one host, one folder and its `.env`.
struct Procfile {
    /// Foreman gives the first process this PORT unless `.env` has one, and each further process 100 more.
    private static let firstPort = 5000
    private static let portDistance = 100
    /// The process that Heroku runs once, before the others.
    private static let release = "release"
    /// The files in which the programs that run a Procfile find ports, variables and the number of processes.
    private static let optionFiles = [".foreman", ".forego", ".goreman", ".overmind.env", "Procfile.options"]
    private static let optionPrefixes = ["OVERMIND_", "HIVEMIND_"]
    /// The files that count only on Heroku.
    private static let platformFiles = ["app.json", ".profile", ".profile.d"]

    private let source: DraftInput
    /// The variables of `.env` as `env_file` reads them.
    private let expandedDotEnv: [String: String]
    private var processes: [(name: String, command: String)] = []

    init(_ source: DraftInput) throws(YAMLError) {
        self.source = source
        expandedDotEnv = try source.expandedDotEnv(over: [:])
        for (number, line) in zip(1..., DraftInput.lines(of: source.contents))
        where !line.isEmpty && !line.hasPrefix("#") {
            let position = YAMLPosition(line: number, column: 1)
            let name = String(line.prefix { $0.isLetter || $0.isNumber || "-_.".contains($0) })
            let rest = line.dropFirst(name.count).drop(while: \.isWhitespace)
            let command = String(rest.dropFirst().drop(while: \.isWhitespace))
            guard !name.isEmpty, rest.hasPrefix(":"), !command.isEmpty, !command.utf8.contains(0) else {
                throw YAMLError("'\(line.abridged)' is not a process; expected NAME: COMMAND", at: position)
            }
            if processes.contains(where: { $0.name == name }) {
                throw YAMLError("a second process is named '\(name.abridged)'; rename one", at: position)
            }
            if processes.count == DraftInput.maxRoles {
                throw YAMLError("more than \(DraftInput.maxRoles) processes", at: position)
            }
            processes.append((name, command))
        }
        if processes.isEmpty { throw YAMLError("no processes; expected a line such as `web: node app.js`", at: .start) }
        // The job goes last, so that the first server gets the first port.
        processes = processes.filter { $0.name != Self.release } + processes.filter { $0.name == Self.release }
    }

    var draft: Draft {
        var draft = Draft(origin: source.name)
        if source.read(source.dotEnvPath) != nil {
            var worker = Draft.Section()
            worker.set("env_file", text: source.rebased(source.dotEnvPath))
            draft.top.set("worker", entries: worker.settings)
        }
        let ports = choosePorts(in: &draft.top)
        reportOptions(in: &draft.top)
        reportAlteredValues(in: &draft.top)
        draft.roles = zip(Draft.roleNames(for: processes.map(\.name)), processes).map { name, process in
            (name, role(process.name, running: process.command))
        }
        for (index, port) in ports.enumerated() { draft.roles[index].section.set("port", "\(port)") }
        return draft
    }

    /// Reports the values of `.env` in which `env_file` replaces a dollar sign, and foreman does not.
    private func reportAlteredValues(in top: inout Draft.Section) {
        let names = source.variables(in: source.dotEnvPath).filter { $1.contains("$") && expandedDotEnv[$0] != $1 }.keys
            .sorted()
        if names.isEmpty { return }
        top.addGap(
            ".env has a `$` in \(ReadableText.few(names)), which foreman does not expand, but the supervisor does: "
                + "put the value in single quotes"
        )
    }

    private func reportOptions(in top: inout Draft.Section) {
        let advice = "check `env_file`, and each role's `port` and `nodes`"
        for name in Self.optionFiles where source.hasNeighbour(name) { top.addGap("\(name) was not read: \(advice)") }
        for name in source.variables(in: source.dotEnvPath).keys.sorted()
        where Self.optionPrefixes.contains(where: { name.hasPrefix($0) }) {
            top.addGap(".env sets \(name), which the new cluster.yaml ignores: \(advice)")
        }
        top.addLeftOut(Self.platformFiles.filter(source.hasNeighbour))
    }

    /// Sets `base_port`, and returns the port of each server.
    private func choosePorts(in top: inout Draft.Section) -> [Int] {
        var first = Self.firstPort
        if let text = source.variables(in: source.dotEnvPath)["PORT"] {
            if let port = Int(text), (2...65535 - Self.portDistance * processes.count).contains(port) {
                first = port
            } else {
                top.addGap(".env has `PORT=\(text)`: choose each role's `port`")
            }
        }
        let base = max(1, first - Self.portDistance)
        top.set("base_port", "\(base)", comment: "for the web page, and for roles without `port`")
        let servers = processes.prefix { $0.name != Self.release }
        var ports = servers.indices.map { first + $0 * Self.portDistance }
        for index in servers.indices {
            if let own = Self.assignedPort(in: servers[index].command), !(ports + [base]).contains(own) {
                ports[index] = own
            }
        }
        return ports
    }

    /// Returns the unprivileged port that a command such as `PORT=3000 node app.js` gives to its program.
    private static func assignedPort(in command: String) -> Int? {
        // In `PORT=3000 serve $PORT`, the shell expands the argument before it assigns the variable.
        let dialect = ShellLexer.Dialect.foreman
        if dialect.tokens(in: command).contains(where: { $0.quote != "'" && $0.reference?.name == "PORT" }) {
            return nil
        }
        let assignments = (dialect.words(in: command) ?? []).prefix { $0 == "env" || $0.contains("=") }
        guard let word = assignments.last(where: { $0.hasPrefix("PORT=") }),
            let port = Int(word.dropFirst("PORT=".count))
        else { return nil }
        return (1024...65535).contains(port) ? port : nil
    }

    /// Moves `$PORT` and the variables of `.env` out of single quotes, so that the node's shell expands them. Foreman
    /// expands them even inside single quotes. A command such as `sh -c '…'` stays unchanged, because its inner shell
    /// expands them.
    private func expandingInSingleQuotes(_ command: String) -> String {
        let dialect = ShellLexer.Dialect.foreman
        guard ShellScript.index(in: dialect.words(in: command) ?? []) == nil else { return command }
        let known = Set((source.variables(in: source.dotEnvPath).keys + ["PORT"]).map { "$\($0)" })
        return dialect.tokens(in: command).map {
            $0.quote == "'" && known.contains($0.text) ? "'\"\($0.source)\"'" : String($0.source)
        }.joined()
    }

    /// Heroku runs `release` at each deployment, so it is usually safe to repeat. A seed may not be.
    private func setJob(running command: String, in role: inout Draft.Section) {
        guard ["seed", "loaddata", "fixture"].contains(where: { command.lowercased().contains($0) }) else {
            return role.set("job", "always", comment: "runs at every `up`; write `once` if it loads sample data")
        }
        role.set("nodes", "0")
        role.set("job", "once")
        role.addGap(
            "the command seems to load sample data, so `up` does not run it. Run it with `supervisor add \(Self.release)`. "
                + "If it is safe to repeat, write `job: always` and delete `nodes: 0`"
        )
    }

    private func role(_ name: String, running command: String) -> Draft.Section {
        var role = Draft.Section()
        // The supervisor leaves `${NAME}` to the shell, except between single quotes.
        let text = command.contains("'") ? Draft.literal(command) : command.replacing("{{", with: "{{{{")
        role.set("command", text: expandingInSingleQuotes(text))
        // Under `worker`, a database that the user adds would inherit this key, and store its files in the project.
        role.set("directory", text: Draft.literal(source.rebased(source.folder)))
        if name == Self.release {
            setJob(running: command, in: &role)
            role.set("restart", "{policy: never}")
            return role
        }
        if processes.last?.name == Self.release { role.set("after", list: [Self.release]) }
        let variables = ShellLexer.Dialect.foreman.references(in: command).map(\.name)
        for variable in Set(variables).sorted()
        where ["PS", "DYNO"].contains(variable) || variable.hasPrefix("OVERMIND_") {
            role.addGap(
                "the command uses \(variable), which the supervisor does not set: set it under `env`"
            )
        }
        // A bare PORT is an assignment or a calculation, so the program may listen elsewhere.
        let mentions = command.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.count { $0 == "PORT" }
        if mentions == 0 || mentions > variables.count(where: { $0 == "PORT" }) {
            role.set("health", "{check: none}", comment: "delete this line if the program listens on its PORT")
        }
        return role
    }
}
