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
        let warning =
            "\nNote that `\(name)` deletes the nodes' data. To keep it, add --keep, or set `keep_data` in cluster.yaml"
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
            "this option of Jepsen is not supported; leave it out"
        ),
        .init(["-d", "--detach"], after: ["up", "start"], "leave it out: the nodes always run in the background"),
        .init(["--wait"], after: ["up", "start"], "leave it out: the command waits for the nodes anyway"),
        .init(["--wait-timeout"], after: ["up", "start"], "write --timeout with a unit, such as --timeout 30s"),
        .init(["--scale"], after: ["up"], "give the number of nodes, as in: supervisor up 5"),
        .init(
            ["--build"],
            after: ["up"],
            "put your build command into hooks.build in cluster.yaml; "
                + "`up --update` then builds, and restarts the changed nodes"
        ),
        .init(
            ["--force-recreate"],
            after: ["up"],
            "use --update to restart the nodes that have changed, or `down` to delete all nodes and their data"
        ),
        .init(
            ["--attach", "--abort-on-container-exit"],
            after: ["up"],
            "use --foreground to keep running and show the logs"
        ),
        .init(
            ["--remove-orphans"],
            after: ["up", "down"],
            "leave it out: `down` always stops every process that the nodes have started"
        ),
        .init(["--rmi"], after: ["down"], "leave it out: there are no images"),
        .init(
            ["-v"],
            after: ["down"],
            "if you meant --volumes, write it out. That option also deletes the data that `keep_data` protects"
        ),
        .init(
            ["-v", "--volumes"],
            after: ["remove"],
            "write --force to also delete the data that `keep_data` protects"
        ),
        .init(
            ["-f", "-s", "--stop"],
            after: ["remove"],
            "leave it out: `remove` always stops the nodes, and never asks for confirmation"
        ),
        .init(
            ["-t"],
            after: ["down", "stop", "restart"],
            "to change how long a node may take to stop, set stop.timeout in cluster.yaml"
        ),
        .init(["-a", "--all"], after: ["status"], "leave it out: stopped nodes are listed, too"),
        .init(
            ["-a", "--all"],
            after: ["start", "stop", "restart", "kill", "remove"],
            "write `all` in place of a node's name"
        ),
        .init(["--tail"], after: ["logs", "messages"], "write --lines or -n, such as -n 20"),
        .init(["--timestamps"], after: ["logs"], "write --time or -t"),
        .init(
            ["-i", "-t", "-T", "--interactive", "--tty"],
            after: ["exec"],
            "leave it out: the command always gets your terminal"
        ),
        .init(["-e", "--env"], after: ["exec"], "write: supervisor exec NODE env NAME=VALUE COMMAND"),
        .init(["-f"], after: ["", "up", "down", "config"], "choose the configuration file with --file FILE"),
        .init(
            ["-p", "--project-name", "--project-directory"],
            "a cluster is identified by its directory; choose it with -C DIR"
        ),
        .init(["--env-file"], "set the variables in your shell, or under worker.env in cluster.yaml"),
        .init(["--format"], "--json prints JSON"),
        .init(["--no-ansi", "--ansi"], "write --no-color"),
        .init(["-v", "--verbose"], "leave it out. For more output, use `supervisor logs` or `supervisor events`"),
    ]
}
