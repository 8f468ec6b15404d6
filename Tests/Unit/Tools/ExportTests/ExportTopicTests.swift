import ClusterConfig
import Testing

@testable import Export

@Suite("No part of a node's specification is forgotten in an export")
struct ExportTopicTests {
    /// The stored properties that each setting stands for.
    private static func properties(of setting: ExportTopic) -> [String] {
        switch setting {
        case .addresses:
            [
                "name", "exportedName", "role", "host", "port", "usualPort", "address", "usesWebSocket", "worker.port",
                "worker.portByIndex", "worker.ports", "worker.portNumbers",
            ]
        case .program: ["worker.command", "commandKey", "worker.environment", "sources"]
        case .template: ["template"]
        case .lists: ["lists"]
        case .hooks: ["hooks.commands", "hooks.timeout", "hooks.build", "hooks.buildTimeout"]
        case .gossip:
            [
                "mesh.knownPeers", "mesh.topology", "mesh.degree", "mesh.durability", "mesh.allowedOrigins",
                "mesh.validator", "isBesideMesh",
            ]
        case .job: ["job", "runsOnRequest"]
        case .keptData: ["keepsData"]
        case .publish: ["worker.publish"]
        case .directory: ["worker.directory"]
        case .variableFiles: ["worker.environmentFiles"]
        case .hostName: ["worker.hostName"]
        case .id: ["id"]
        case .maelstrom: ["maelstrom"]
        case .terminal: ["worker.usesTerminal"]
        case .input: ["worker.takesInput"]
        case .reports: ["worker.reports"]
        case .after: ["prerequisites"]
        case .restartPolicy: ["lifecycle.restart"]
        case .backoff: ["lifecycle.backoff"]
        case .restartLimit: ["lifecycle.limit"]
        case .stopSignal: ["lifecycle.stop.signal"]
        case .stopTimeout: ["lifecycle.stop.timeout"]
        case .readiness: ["readiness"]
        case .startup: ["lifecycle.health.startup"]
        case .hangs: ["lifecycle.health.interval", "lifecycle.health.timeout"]
        case .links: ["mesh.links"]
        case .startOrder: ["mesh.start"]
        case .firewall: ["place.isPublic", "isPrivateByRequest"]
        case .regions: ["place.region"]
        case .uplink: ["place.uplinkBytesPerSecond"]
        case .downlink: ["place.downlinkBytesPerSecond"]
        case .jitter: ["place.jitter"]
        case .nat: ["place.nat"]
        case .natTimeout: ["place.natTimeout"]
        }
    }

    private static let sections = [
        "worker", "hooks", "mesh", "place", "lifecycle", "lifecycle.stop", "lifecycle.health",
    ]

    private func properties(of value: Any, below prefix: String = "") -> [String] {
        Mirror(reflecting: value).children.flatMap { label, child -> [String] in
            if label == "some" { return properties(of: child, below: prefix) }
            let path = prefix + (label ?? "")
            return Self.sections.contains(path) ? properties(of: child, below: path + ".") : [path]
        }
    }

    @Test func eachPropertyBelongsToOneSetting() {
        #expect(
            properties(of: ClusterPlan().node(1)).sorted() == ExportTopic.allCases.flatMap(Self.properties).sorted()
        )
    }

    @Test(arguments: Engine.allCases) func theBuiltInNodeIsExportedWhole(to engine: Engine) {
        let fates = ExportTopic.allCases.map { $0.fate(of: ClusterPlan().node(1), hasShell: false, on: engine) }
        #expect(fates.allSatisfy { $0 == .exported || $0 == .notedElsewhere })
    }
}
