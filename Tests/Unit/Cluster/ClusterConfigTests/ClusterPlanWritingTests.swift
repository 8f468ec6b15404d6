import Basics
import ClusterConfig
import JSON
import Supervision
import Testing

@Suite("A plan that is written")
struct ClusterPlanWritingTests {
    /// Plans in which every key differs from its default.
    static let plans: [ClusterPlan] = [ClusterPlan(), other, withOddTexts]

    private static var other: ClusterPlan {
        var plan = ClusterPlan()
        plan.name = "lab"
        plan.nodes = 5
        plan.basePort = 5000
        plan.template = .folder("../a template")
        plan.worker.command = ["node", "index.js", "--port", ""]
        plan.worker.environment = ["NODE_ENV": "test", "YES": "yes"]
        plan.worker.ports = ["client", "admin_2"]
        plan.worker.usesTerminal = true
        plan.worker.takesInput = true
        var list = NodeList()
        list.each = "{{name}}"
        plan.lists = ["json": list]
        (list.members, list.separator) = (.earlier, " ")
        plan.lists["earlier"] = list
        plan.readiness = ["test", "-e", "{{port.client}}"]
        plan.hooks.commands[.ready] = ["echo", "{{list.json}}"]
        plan.hooks.commands[.removed] = ["sh", "-c", "a\nb"]
        plan.hooks.timeout = .seconds(5)
        plan.wire = .off
        plan.pagePort = nil
        plan.lifecycle.restart = .onFailure
        plan.lifecycle.backoff = Backoff(
            first: .milliseconds(1),
            initial: .microseconds(1_500),
            factor: 1.5,
            max: .seconds(90),
            jitter: 0.005,
            resetAfter: .zero
        )
        plan.lifecycle.limit = IntensityLimit(count: 10, within: .seconds(60))
        plan.lifecycle.stop = StopPolicy(signal: .interrupt, timeout: .zero)
        plan.lifecycle.health = nil
        plan.logs.maxSizeBytes = 5_000
        plan.logs.keep = 0
        plan.mesh.knownPeers = [2]
        plan.mesh.links = .connected
        plan.mesh.start = .inTurn
        plan.mesh.topology = .partial
        plan.mesh.degree = 4
        plan.mesh.durability = .strict
        plan.mesh.allowedOrigins = ["https://example.org", "http://localhost:8080"]
        var lonely = NodeOverride()
        lonely.isPublic = false
        lonely.command = ["python3", "../node.py"]
        var plain = NodeOverride()
        plain.usesWebSocket = false
        plain.environment = ["A": "1"]
        plan.overrides = [4: lonely, 10: plain]
        return plan
    }

    private static var withOddTexts: ClusterPlan {
        let texts = [
            "", " ", "null", "~", "true", "on", "012", "1.10", "-", "- a", "a: b", "a #b", "[", "{}", "'", "\"", "\\",
            "%",
            "é€😀", "a\nb", "\t", "\u{1B}[0m", "\u{7F}", "\u{85}", "\u{FEFF}", "*a", "&a", "!a", "|", ">",
        ]
        var plan = ClusterPlan()
        plan.pageAccess.listen = .all
        plan.pageAccess.origins = ["https://a.example", "http://[fd00::1]:80"]
        plan.worker.command = ["program"] + texts
        plan.worker.environment = Dictionary(uniqueKeysWithValues: texts.enumerated().map { ("V\($0)", $1) })
        return plan
    }

    @Test(arguments: plans)
    func yamlIsReadBackAsTheSamePlan(plan: ClusterPlan) throws {
        #expect(try ClusterPlan.parse(plan.yaml, file: "cluster.yaml", variables: [:]) == plan, "\(plan.yaml)")
    }

    @Test(arguments: [ClusterPlan(), other])
    func jsonIsReadBackAsTheSamePlan(plan: ClusterPlan) throws {
        #expect(
            try ClusterPlan.parse(plan.json.text(.pretty), file: "cluster.yaml", variables: [:]) == plan,
            "\(plan.json.text(.pretty))"
        )
    }

    @Test func everyKeyIsWrittenInTheOrderOfTheReference() {
        #expect(
            ClusterPlan().yaml == """
                name: mesh
                nodes: 3
                base_port: 4000
                hosts: shared
                template: templates/node
                worker:
                  command: [node-worker]
                  env: {}
                  ports: []
                  tty: false
                  stdin: false
                  reports: false
                lists: {}
                wire: on
                power_cuts: false
                signal_guard: on
                ui:
                  port: 4000
                  listen: loopback
                  origins: []
                restart:
                  policy: always
                  backoff:
                    first: 0s
                    initial: 100ms
                    factor: 2
                    max: 30s
                    jitter: 20%
                    reset_after: 10s
                  limit:
                    count: 5
                    within: 30s
                stop:
                  signal: TERM
                  timeout: 5s
                health:
                  check: auto
                  interval: 1s
                  timeout: 5s
                  startup: 30s
                hooks:
                  timeout: 30s
                logs:
                  max_size: 10MiB
                  keep: 3
                mesh:
                  known_peers: [1, 3]
                  topology: full
                  degree: 8
                  durability: normal
                  allowed_origins: []
                  links: auto
                  start: together
                overrides: {}

                """
        )
    }
}
