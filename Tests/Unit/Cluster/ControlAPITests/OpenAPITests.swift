import JSON
import TestSupport
import Testing

@testable import APIDescription
@testable import ControlAPI

@Suite struct OpenAPITests {
    private func schema(_ name: String) throws -> JSONValue { try #require(OpenAPI.schemas[name]) }

    private func properties(_ schema: JSONValue) throws -> Set<String> {
        Set(try #require(schema["properties"]?.object).members.map(\.key))
    }

    @Test func everyRouteIsDescribed() throws {
        for route in Route.all {
            let operation = try #require(OpenAPI.document["paths"]?[route.pattern]?[route.method.lowercased()])
            #expect(operation["operationId"]?.string == route.operation.rawValue)
            #expect(operation["summary"]?.string == route.summary)
            let names = operation["parameters"]?.array?.compactMap { $0["$ref"]?.string } ?? []
            let placeholders = ["name", "id"].filter { route.pattern.contains("{\($0)}") }
            #expect(names == placeholders.map { "#/components/parameters/\($0)" })
        }
    }

    @Test func nothingElseIsDescribed() throws {
        let paths = try #require(OpenAPI.document["paths"]?.object)
        let described = paths.members.reduce(0) { $0 + ($1.value.object?.members.count ?? 0) }
        #expect(described == Route.all.count)
        #expect(Set(Route.all.map(\.operation)) == Set(Route.Operation.allCases))
    }

    @Test func everyReferenceLeadsSomewhere() throws {
        let text = OpenAPI.document.text(.compact)
        for reference in text.split(separator: "\"#/components/").dropFirst() {
            let path = reference.prefix { $0 != "\"" }.split(separator: "/").map(String.init)
            #expect(OpenAPI.document["components"]?[path[0]]?[path[1]] != nil, "\(path)")
        }
    }

    @Test func documentsHaveTheMembersThatAreDescribed() throws {
        var mesh = MeshStatus(isFormed: true, isConverged: true, links: 1, linksExpected: 1, degree: 3, isSparse: true)
        (mesh.hook, mesh.blocked) = ("ready", 1)
        mesh.idle = 1
        mesh.clients = 1
        mesh.isUndecided = true
        mesh.lostLinks = [NodePair("node-1", "node-2")]
        mesh.crashLoops = ["node-1": CrashLoop(crashes: 2, uptime: .seconds(1))]
        var node = NodeStatus(name: "node-1", state: .ready, port: 4001, isPublic: true, directory: "/x")
        node.isSlowToStart = true
        node.lastRunLogStart = 80
        node.catchingUpTo = 9
        node.isClient = true
        node.rejected = 1
        node.problems = ["refuses transactions"]
        node.isJob = true
        node.runsOnRequest = true
        node.jobKind = .once
        node.isPending = true
        node.edited = ["seed.py"]
        node.label = "web"
        node.reason = labelled
        node.keepsData = true
        node.faults.isDiskFailing = true
        node.published = [8004: 8000]
        (node.role, node.index, node.waitsFor) = ("peer", 1, ["node-2"])
        node.nat = .symmetric
        node.gateway = "127.9.4.1"
        node.region = .tokyo
        node.uplinkBytesPerSecond = 100
        node.downlinkBytesPerSecond = 100
        let daemon = ClusterStatus.Supervisor(pid: 1, version: "1", uptimeSeconds: 1)
        var status = ClusterStatus(name: "mesh", directory: "/x", supervisor: daemon, mesh: mesh, nodes: [node])
        (node.protocolID, status.sample, status.pipeTraffic) = ("n0", ["type": "read"], PipeTraffic())
        status.lateness = Lateness()
        status.wirePID = 2
        (status.notes, status.unreached) = ([labelled], [labelled])
        (status.caveats, status.interruptions) = ([labelled], [labelled])
        status.hasClient = true
        status.voidFault = "no effect"
        status.traps = [TrapStatus(name: "t", isHolding: true)]
        status.hasSharedSocket = true
        status.roles = [ClusterStatus.Role("peer")]
        let otherPool = OtherPool(.keptFile, of: "node-3", transactions: 1, path: "/a", note: labelled)
        status.otherPools = [otherPool]
        let progress = MeshProgress(ready: 1, nodes: 1, mesh: mesh)
        let event = ClusterEvent(
            cursor: 1,
            time: "",
            kind: .mesh,
            code: .gaveUp,
            node: "node-1",
            message: labelled,
            state: .ready,
            isDone: true,
            mesh: progress,
            partition: [],
            crash: labelled,
            exit: ClusterEvent.Exit(code: 3, isExplained: false, blame: .error),
            mistake: ClusterEvent.Mistake("has not answered init", advice: "Reply"),
            wave: Wave(of: "v1", from: "node-1", sentMilliseconds: 1)
        )
        let contact = FaultContact(from: "node-1", to: "node-2", effect: .cut)
        var names = AffectedNodes([], takenBack: ["node-1"], restarted: ["node-2"], keptPools: [keptPool])
        names.notes = [labelled]
        names.skippedJobs = ["seed"]
        var down = DownResult(stopped: [], left: [])
        down.kept = ["node-1"]
        down.binEntry = 1
        down.lacksRoom = true
        var comparison = Comparison(file: "", configuredNodes: 1, template: "", build: nil, buildSeconds: 1)
        comparison.problem = labelled
        comparison.roles = [Comparison.Role(name: "peer", nodes: 1, template: "")]
        let documents: [(String, JSONValue)] = [
            ("Status", status.json), ("Supervisor", daemon.json), ("Mesh", mesh.json), ("Node", node.json),
            ("Faults", Faults().json(met: [contact])), ("FaultContact", contact.json),
            ("ResetResult", ResetResult(isFormed: true, messageCursor: 1, eventCursor: 2).json),
            ("Event", event.json), ("MeshProgress", progress.json),
            ("NodeNames", names.json),
            ("KeptPool", keptPool.json), ("OtherPool", otherPool.json),
            ("Comparison", comparison.json),
            ("ShellVariables", ShellVariables(environment: [:]).json), ("DownRequest", DownRequest(keep: true).json),
            ("NodeSurroundings", NodeSurroundings(directory: "/x", variables: [:]).json),
            ("DownResult", down.json), ("Error", APIError(.conflict, labelled).json),
            ("PageAddress", PageAddress(url: nil, note: nil).json),
        ]
        for (name, document) in documents {
            let members = Set(try #require(document.object).members.map(\.key))
            #expect(try properties(schema(name)) == members, "\(name)")
        }
    }
}

private let labelled = Sentence.node("node-1").labelled(
    with: NodeLabels(entries: ["node-1": ("web", "web")], misnamedHosts: [:])
)
private let keptPool = KeptPool(node: "node-3", reason: labelled, path: "/a", command: "supervisor send")
