import YAML

/// Finds the keys that no translation reads, so that none is dropped silently. A key that is not listed here is a gap.
struct ComposeKeys {
    /// The keys of one kind of mapping in the Compose Specification.
    private struct Level {
        var read: Set<String> = []
        /// The keys that a program runs without, because they only describe, build or confine a container.
        var leftOut: Set<String> = []
        /// Whether the mappings stand under names that the user has chosen.
        var isUnderNames = false
    }

    private static let levels: [String: Level] = [
        "file": Level(
            read: ["services", "version", "volumes"],
            leftOut: ["name", "networks", "secrets", "configs", "models"]
        ),
        "file.volumes": Level(read: ["external"], leftOut: ["name", "driver", "labels"], isUnderNames: true),
        "service": Level(
            read: [
                "build", "command", "container_name", "depends_on", "deploy", "entrypoint", "env_file", "environment",
                "expose", "healthcheck", "hostname", "image", "links", "ports", "profiles", "restart", "scale",
                "stdin_open", "stop_grace_period", "stop_signal", "tty", "volumes", "working_dir",
            ],
            leftOut: [
                "annotations", "attach", "blkio_config", "cap_drop", "cgroup", "cgroup_parent", "cpu_count",
                "cpu_percent", "cpu_period", "cpu_quota", "cpu_rt_period", "cpu_rt_runtime", "cpu_shares", "cpus",
                "cpuset", "develop", "init", "ipc", "label_file", "labels", "log_driver", "log_opt", "logging",
                "mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit", "networks", "oom_kill_disable",
                "oom_score_adj", "pid", "pids_limit", "platform", "pull_policy", "pull_refresh_after", "read_only",
                "security_opt", "shm_size", "storage_opt", "ulimits",
            ]
        ),
        "service.build": Level(
            read: ["args", "context", "dockerfile", "dockerfile_inline", "target"],
            leftOut: [
                "additional_contexts", "cache_from", "cache_to", "entitlements", "extra_hosts", "isolation", "labels",
                "network", "no_cache", "no_cache_filter", "platforms", "privileged", "provenance", "pull", "sbom",
                "secrets", "shm_size", "ssh", "tags", "ulimits",
            ]
        ),
        "service.depends_on": Level(read: ["condition", "required"], leftOut: ["restart"], isUnderNames: true),
        "service.deploy": Level(
            read: ["replicas", "restart_policy"],
            leftOut: ["endpoint_mode", "labels", "mode", "placement", "resources", "rollback_config", "update_config"]
        ),
        "service.deploy.restart_policy": Level(read: ["condition"], leftOut: ["delay", "max_attempts", "window"]),
        "service.env_file": Level(read: ["format", "path", "required"]),
        "service.healthcheck": Level(
            read: ["disable", "test"],
            leftOut: ["interval", "retries", "start_interval", "start_period", "timeout"]
        ),
        "service.networks": Level(
            read: ["aliases", "ipv4_address", "ipv6_address"],
            leftOut: ["driver_opts", "gw_priority", "priority"],
            isUnderNames: true
        ),
        "service.ports": Level(
            read: ["host_ip", "protocol", "published", "target"],
            leftOut: ["app_protocol", "mode", "name"]
        ),
        "service.volumes": Level(
            read: ["source", "target", "type"],
            leftOut: ["bind", "consistency", "image", "read_only", "tmpfs", "volume"]
        ),
    ]
    private static let adviceByPath = [
        "file.include": "included files are not read, so add a role for each of their services",
        "file.volumes.driver_opts":
            "the supervisor does not mount volumes, so copy any data that the program needs from this volume",
        "service.configs": "the supervisor does not mount files, so give the program their real paths",
        "service.extends": "that service was not read, so copy its settings into this role",
        "service.extra_hosts": "these host names will not resolve, so give the program the addresses instead",
        "service.network_mode": "each node has its own localhost, so connect to other nodes by the name of their role",
        "service.secrets":
            "the supervisor does not mount secrets in /run/secrets, so give the program their real paths",
        "service.user": "the program will run under your own user, so check that it works that way",
    ]

    private var leftOut: [String] = []
    private var gaps: [(entry: YAMLEntry, advice: String)] = []

    init(topLevel entries: [YAMLEntry]) { classify(entries, at: "file") }

    init(_ service: ComposeService) { classify(service.entries, at: "service") }

    func report(in section: inout Draft.Section, of file: ComposeFile) {
        for gap in gaps { section.addGap(gap.advice, quoting: file.quote(gap.entry)) }
        section.addLeftOut(leftOut)
    }

    private mutating func classify(_ entries: [YAMLEntry], at parent: String) {
        guard let level = Self.levels[parent] else { return }
        let settings = level.isUnderNames ? entries.flatMap { $0.value.entries ?? [] } : entries
        for entry in settings where !entry.key.hasPrefix("x-") {
            let path = "\(parent).\(entry.key)"
            if level.leftOut.contains(entry.key) {
                let name = String(path.drop { $0 != "." }.dropFirst())
                if !leftOut.contains(name) { leftOut.append(name) }
            } else if !level.read.contains(entry.key) {
                gaps.append(
                    (
                        entry,
                        Self.adviceByPath[path]
                            ?? "this setting was left out of the new cluster.yaml, so check whether you need it"
                    )
                )
            }
            for item in entry.value.items ?? [entry.value] { classify(item.entries ?? [], at: path) }
        }
    }
}
