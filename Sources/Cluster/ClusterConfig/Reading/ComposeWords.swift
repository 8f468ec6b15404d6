/// Answers the keys that people bring from Compose with our words for them.
enum ComposeWords {
    private static let answers = [
        "services": "write `roles`, or translate the compose file with: supervisor init --from FILE",
        "depends_on": "write `after` in a role, as in after: [db]",
        "working_dir": "write `directory` in `worker` or a role, as in directory: web",
        "environment": "write `env` in `worker` or a role, as in env: {LOG_LEVEL: debug}",
        "healthcheck": "write `health`, as in health: {ready: redis-cli ping}",
        "replicas": "write `nodes`, as in nodes: 2",
        "scale": "write `nodes`, as in nodes: 2",
        "deploy": "instead of `replicas`, write `nodes`, as in nodes: 2",
        "entrypoint": "write the program and its arguments in `command`",
        "image": "the supervisor runs no images, so install the program and name it in `command`",
        "build": "write `hooks.build` at the top level, as in hooks: {build: make}",
        "volumes":
            "there are no volumes. A node stores its data in its own folder, and with `keep_data: true`, "
            + "`down` keeps that folder",
        "expose": "write `port`, as in port: 8000",
        "container_name": "write `hostname`",
        "stop_signal": "write `stop`, as in stop: {signal: INT}",
        "stop_grace_period": "write `stop`, as in stop: {timeout: 30s}",
    ]

    /// Returns the end of a sentence about an unknown key; nil if Compose lacks it too.
    ///
    /// - Parameter keys: those of the section. Only one that describes nodes or a cluster resembles a part of Compose's file.
    static func advice(on key: String, among keys: [String]) -> String? {
        keys.contains("env") || keys.contains("roles") ? answers[key].map { "; \($0)" } : nil
    }
}
