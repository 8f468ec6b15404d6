/// An option that people know from Docker Compose and similar programs, with what to type here instead.
package struct ForeignOption: Sendable {
    let spellings: [String]
    /// The verbs after which the hint holds; empty for all. `""` stands for the place before the verb.
    let verbs: [String]
    let hint: String

    private init(_ spellings: [String], after verbs: [String] = [], _ hint: String) {
        self.spellings = spellings
        self.verbs = verbs
        self.hint = hint
    }

    /// Returns what to type instead of an option, which is given with its dashes.
    package static func hint(for typed: String, after verb: Verb?) -> String? {
        let name = verb?.name ?? ""
        let hint = all.first { $0.spellings.contains(typed) && ($0.verbs.isEmpty || $0.verbs.contains(name)) }?.hint
        // `docker compose down` keeps volumes, but our `down` deletes the nodes' folders. So the hint warns of that
        // before the user retries the command without the unknown option.
        let warning = "\nWithout `keep_data` in cluster.yaml, `\(name)` deletes the nodes' data unless you say --keep"
        return hint.map { ["down", "remove"].contains(name) ? $0 + warning : $0 }
    }

    /// The first entry that fits counts.
    static let all: [ForeignOption] = [
        .init(
            ["-n", "--node", "--nodes-file"],
            after: ["maelstrom"],
            "write --nodes n1,n2,n3 or --node-count 3"
        ),
        .init(
            ["--log-net-send", "--log-net-recv"],
            after: ["maelstrom"],
            "it is not supported; `supervisor messages` shows what a running cluster sends"
        ),
        .init(
            [
                "--leave-db-running", "--logging-json", "--no-ssh", "--username", "--password", "--ssh-private-key",
                "--strict-host-key-checking",
            ],
            after: ["maelstrom"],
            "Maelstrom has it from Jepsen, and it is not supported; leave it out"
        ),
        .init(["-d", "--detach"], after: ["up", "start"], "leave it out: the nodes always run in the background"),
        .init(["--wait"], after: ["up", "start"], "leave it out: the command waits for the nodes anyway"),
        .init(["--wait-timeout"], after: ["up", "start"], "write --timeout with a unit, such as --timeout 30s"),
        .init(["--scale"], after: ["up"], "name the number of nodes, as in: supervisor up 5"),
        .init(
            ["--build"],
            after: ["up"],
            "name the command as hooks.build in cluster.yaml; --update restarts what it has changed"
        ),
        .init(
            ["--force-recreate"],
            after: ["up"],
            "--update restarts what has changed; `down` deletes the nodes with their data"
        ),
        .init(["--attach", "--abort-on-container-exit"], after: ["up"], "--foreground stays and follows the logs"),
        .init(
            ["--remove-orphans"],
            after: ["up", "down"],
            "leave it out: `down` ends whatever the nodes have started"
        ),
        .init(["--rmi"], after: ["down"], "leave it out: there are no images"),
        .init(["-v"], after: ["down"], "--volumes also deletes what `keep_data` protects"),
        .init(["-v", "--volumes"], after: ["remove"], "--force also deletes what `keep_data` protects"),
        .init(["-f", "-s", "--stop"], after: ["remove"], "leave it out: `remove` stops the nodes, and does not ask"),
        .init(["-t"], after: ["down", "stop", "restart"], "stop.timeout in cluster.yaml is the time before SIGKILL"),
        .init(["-s", "--signal"], after: ["kill"], "`kill` sends SIGKILL, `stop` the stop.signal of cluster.yaml"),
        .init(["-a", "--all"], after: ["status"], "leave it out: stopped nodes are listed, too"),
        .init(["-a", "--all"], after: ["start", "stop", "restart", "kill", "remove"], "write all as the NODE"),
        .init(["--tail"], after: ["logs", "messages"], "write --lines or -n, such as -n 20"),
        .init(["--timestamps"], after: ["logs"], "write --time or -t"),
        .init(
            ["-i", "-t", "-T", "--interactive", "--tty"],
            after: ["exec"],
            "leave it out: the terminal is passed on"
        ),
        .init(["-e", "--env"], after: ["exec"], "write: supervisor exec NODE env NAME=VALUE COMMAND"),
        .init(["-f"], after: ["", "up", "down", "config"], "name the configuration with --file FILE"),
        .init(["-p", "--project-name", "--project-directory"], "name the cluster by its directory, with -C DIR"),
        .init(["--env-file"], "set the variables in your shell, or under worker.env in cluster.yaml"),
        .init(["--format"], "--json prints JSON"),
        .init(["--no-ansi", "--ansi"], "write --no-color"),
        .init(["-v", "--verbose"], "leave it out: `supervisor logs` and `supervisor events` tell more"),
    ]
}
