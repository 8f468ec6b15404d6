import ClusterConfig
import ClusterFiles
import Posix
import Supervision
import TestSupport
import Testing

@testable import Init

@Suite("A draft translates or names each key of the Compose Specification and each instruction of a Dockerfile")
struct DraftCoverageTests {
    /// For each mapping of a service: where it stands, the keys that a comment names, and those that are gaps.
    private static let untranslated: [(place: String, named: String, gaps: String)] = [
        (
            "KEYS",
            """
            annotations attach blkio_config cap_drop cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota
            cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset develop init ipc label_file labels logging mem_limit
            mem_reservation mem_swappiness memswap_limit networks oom_kill_disable oom_score_adj pid pids_limit
            platform pull_policy pull_refresh_after read_only security_opt shm_size storage_opt ulimits
            """,
            """
            cap_add configs credential_spec device_cgroup_rules devices dns dns_opt dns_search domainname extends
            external_links extra_hosts gpus group_add isolation mac_address models network_mode post_start pre_start
            pre_stop privileged provider runtime secrets sysctls tmpfs use_api_socket user userns_mode uts
            volumes_from
            """
        ),
        (
            "build: {KEYS}",
            """
            additional_contexts cache_from cache_to entitlements extra_hosts isolation labels network no_cache
            no_cache_filter platforms privileged provenance pull sbom secrets shm_size ssh tags ulimits
            """,
            ""
        ),
        ("deploy: {KEYS}", "endpoint_mode labels mode placement resources rollback_config update_config", ""),
        ("deploy: {restart_policy: {KEYS}}", "delay max_attempts window", ""),
        ("depends_on: {b: {KEYS}}", "restart", ""),
        ("env_file: [{KEYS}]", "", ""),
        ("healthcheck: {KEYS}", "interval retries start_interval start_period timeout", ""),
        (
            "networks: {n: {KEYS}}",
            "driver_opts gw_priority priority",
            "interface_name ipv4_address ipv6_address link_local_ips mac_address"
        ),
        ("ports: [{KEYS}]", "app_protocol mode name", ""),
        ("volumes: [{KEYS}]", "bind consistency image read_only tmpfs volume", ""),
    ]

    /// The other keys of a service, and a part of the draft for each.
    private static let settings: [(String, String)] = [
        ("image: redis", "redis-server"),
        ("entrypoint: a, command: b", "command: [a, b]"),
        ("container_name: c", "hostname: c"),
        ("hostname: h", "hostname: h"),
        ("networks: {n: {aliases: [c]}}", "hostname: c"),
        ("links: [b]", "after: [b]"),
        ("depends_on: {b: {condition: service_completed_successfully}}", "job: once"),
        ("depends_on: {b: {condition: service_healthy}}", "has no health check for b"),
        ("depends_on: {b: {condition: new}}", "this condition is not supported"),
        ("scale: 2", "nodes: 2"),
        ("deploy: {replicas: 2}", "nodes: 2"),
        ("profiles: [p]", "nodes: 0"),
        ("restart: always", "policy: always"),
        ("deploy: {restart_policy: {condition: none}}", "policy: never"),
        ("stop_signal: SIGHUP", "signal: HUP"),
        ("stop_grace_period: 3s", "timeout: 3s"),
        ("tty: on", "tty: true"),
        ("stdin_open: true", "stdin: true"),
        ("expose: [81]", "port: 81"),
        ("ports: [{target: 80, published: 8080, host_ip: 10.0.0.1}]", "only at localhost"),
        ("ports: [{target: 80, published: 8080, protocol: udp}]", "UDP ports cannot be published"),
        ("env_file: [{path: .env, format: raw}]", "check its values"),
        ("env_file: [{path: none, required: false}]", "if you create it"),
        ("healthcheck: {test: ping}", "put its command in `health.ready`"),
        ("working_dir: /w, volumes: [{type: bind, source: ., target: /w}]", #"directory: ".""#),
        ("volumes: ['.:/w:z']", "`z` is left out"),
        ("volumes: ['~/d:/w']", "use that path instead"),
        ("scale: 2, volumes: ['d:/w']", "share the folder volumes/d"),
        ("build: {dockerfile: none}", "none cannot be read"),
        ("build: {dockerfile_inline: FROM x, target: t}", "has no stage t"),
        (
            "environment: {A: '$V ${V} ${V-a} ${V:-$V} ${V+a} ${V:+a} $$V'}",
            #""${V} ${V} ${V-a} ${V:-${V}} ${V+a} ${V:+a} $V""#
        ),
        ("environment: {A: '${V?a} ${V:?a}'}", #""${V?a} ${V:?a}""#),
        ("environment: {A: '${EMPTY:?a}'}", "EMPTY is not set in .env"),
        ("environment: {A: '${V/a/b}'}", "does not expand this kind"),
        ("environment: [A=1, FROM_SHELL]", "- FROM_SHELL"),
        ("environment: {A: $NESTED}", "your shell cannot override ${V} inside .env"),
        ("expose: [$NESTED]", "port: 81"),
        ("scale: $V", "setting it in your shell has no effect"),
        ("hostname: a$UNSET", "UNSET is not set in .env"),
    ]

    private static let instructions: [(String, String)] = [
        ("ARG I=redis\nFROM $I", "redis-server"),
        ("FROM x\nARG A=1 GIVEN=1\nENV B=$A-$GIVEN-c", "B: 1-2-c"),
        ("ARG A=a\nFROM x\nARG A\nENV B $A", "B: a"),
        ("FROM x\nARG SECRET=a\nENV B=$SECRET", "`ENV B=$SECRET`, which uses a build argument"),
        (
            "FROM x\nWORKDIR /w\nCOPY Dockerfile .\nADD .env .\nCMD [\"a\", \"/w/Dockerfile\", \"/w/.env\"]",
            "[a, ./Dockerfile, ./.env]"
        ),
        ("FROM x AS s\nCMD [\"a\"]\nFROM s\nENTRYPOINT [\"b\"]", "command: [b]"),
        ("FROM x\nSHELL [\"bash\", \"-c\"]\nCMD a", #"[bash, "-c", a]"#),
        ("FROM x\nCMD [\"a\"]\nRUN python3 <<EOF\nfrom a import b\nEOF", "command: [a]"),
        ("FROM x\nEXPOSE 81", "port: 81"),
        ("FROM x\nCOPY port.env .env\nEXPOSE 81 82", "port: 82"),
        ("FROM x\nEXPOSE $P", "`EXPOSE $P`"),
        ("FROM x\nHEALTHCHECK --interval=1s \\\n CMD [ -e ok ]", #"ready: [sh, "-c", "[ -e ok ]"]"#),
        ("FROM x\nHEALTHCHECK CMD a\nHEALTHCHECK NONE", "has no health check"),
        ("FROM x\nSTOPSIGNAL SIGINT", "signal: INT"),
        ("FROM x\nSTOPSIGNAL SIGWINCH", "has `STOPSIGNAL SIGWINCH`"),
        ("FROM x\nLABEL a=b\nMAINTAINER c\nUSER u", "Dockerfile: `USER u`."),
        ("FROM x\nVOLUME /v\nCMD [\"a\", \"/v/log\"]", #""none:v""#),
        ("FROM x\nONBUILD CMD a", "has `ONBUILD CMD a`"),
        ("FROM x\nNEW a", "has `NEW a`"),
        ("# escape=`\nFROM x", "has `# escape="),
    ]

    @Test(arguments: untranslated)
    func anUntranslatedKeyOfAServiceIsNamed(place: String, named: String, gaps: String) throws {
        try expectKeys(in: services(place), named: named, gaps: gaps)
    }

    @Test func anUntranslatedKeyOfTheFileOrOfAVolumeIsNamed() throws {
        try expectKeys(in: "{services: {a: {}}, KEYS}", named: "name networks secrets configs models", gaps: "include")
        let volume = "{services: {a: {}}, volumes: {v: {KEYS}}}"
        try expectKeys(in: volume, named: "name driver labels", gaps: "driver_opts")
    }

    @Test(arguments: settings)
    func eachOtherKeyReachesTheDraft(setting: String, expected: String) throws {
        let draft = try translate(services(setting))
        #expect(draft.text.contains(expected))
        #expect(!draft.gaps.contains { $0.text.contains("left out of the new cluster.yaml") })
    }

    @Test(arguments: instructions)
    func eachInstructionReachesTheDraft(dockerfile: String, expected: String) throws {
        let compose = services("build: {args: [GIVEN=2, SECRET=$V]}", "depends_on: {a: {condition: service_healthy}}")
        let draft = try translate(compose, beside: ["Dockerfile": dockerfile, "port.env": "PORT=82"])
        #expect(draft.text.contains(expected))
    }

    @Test(arguments: [
        ("image: 'i:latest'", 1), ("build: {context: .}", 1), ("build: {target: s}", 2), ("build: {args: [A=1]}", 2),
    ])
    func onlyEqualBuildsShareAGap(second: String, count: Int) throws {
        let dockerfile = "FROM x AS s\nCMD [\"serve\"]\nFROM s"
        let draft = try translate(services("build: ., image: i", second), beside: ["Dockerfile": dockerfile])
        #expect(draft.gaps.count { $0.text.contains("Run the build steps") } == count)
        #expect(draft.text.ranges(of: "command: [serve]").count == 2)
    }

    @Test func aRoleWithItsOwnSignalKeepsTheGracePeriodOfCompose() throws {
        let draft = try translate("services: {a: {command: serve, expose: [81], stop_signal: INT}}")
        let plan = try ClusterPlan.parse(draft.text, file: "cluster.yaml", variables: [:])
        #expect(plan.node(1).lifecycle.stop.timeout == .seconds(10))
    }

    /// Puts the keys in place of `KEYS`, together with one that Compose does not have yet, which has to be a gap too.
    private func expectKeys(in template: String, named: String, gaps: String) throws {
        let namedKeys = named.split(whereSeparator: \.isWhitespace)
        let gapKeys = "\(gaps) memory_of_tomorrow".split(whereSeparator: \.isWhitespace)
        let keys = (namedKeys + gapKeys).map { "\($0): z" }.joined(separator: ", ")
        let draft = try translate(template.replacing("KEYS", with: keys))
        let comment = draft.text.split(separator: "\n").first { $0.contains("# Left out: ") } ?? ""
        #expect(Set(namedKeys).isSubset(of: comment.split { " ,.".contains($0) }))
        for key in gapKeys { #expect(draft.gaps.contains { $0.text.contains("has `\(key): z`") }, "\(key)") }
    }

    private func services(_ first: String, _ second: String = "image: b") -> String {
        "services:\n  a: {\(first)}\n  b: {\(second)}\n"
    }

    private func translate(_ compose: String, beside others: [String: String] = [:]) throws -> Draft {
        let files = others.merging(["compose.yaml": compose, ".env": "V=1\nEMPTY=\nNESTED=8${V}\n"]) { $1 }
        var draft: Draft?
        try withTemporaryFolder { folder in
            for (name, text) in files { try File.create("\(folder)/\(name)", with: Array(text.utf8)) }
            draft = try Init.translate("compose.yaml", in: Layout(directory: folder)).draft
        }
        return try #require(draft)
    }
}
