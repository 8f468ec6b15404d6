import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision
import Testing

@testable import Daemon
@testable import EventLoop
@testable import Planning

/// Single stories on the simulated machine, in which every program and hook answers at once.
@Suite final class OrderOfStartsTests {
    private let machine = SimulatedMachine()
    private var crashing: Set<Int> = []
    private var steps: [String] = []

    private func up(_ nodes: Int? = nil, _ yaml: String) throws -> Cluster {
        let plan = try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
        machine.plan = plan
        let parts = SharedParts(plan, Layout(directory: "/nonexistent/cluster"), try EventLoop())
        let cluster = Cluster(parts, SimulatedPlatform(machine), machine, bootID: "boot")
        add(nodes.map { .upTo($0) } ?? .configured, to: cluster)
        return cluster
    }

    private func add(_ amount: AddNodes.Amount, to cluster: Cluster) {
        cluster.up.begin(ChangeRequest(AddNodes(amount), updating: false)) { #expect((try? $0.get()) != nil) }
        settle(cluster)
    }

    private func settle(_ cluster: Cluster) {
        while cluster.turnEnded() {
            let starting = machine.groups.filter { !$1.isListening && $1.status == nil }.sorted { $0.key < $1.key }
            if !starting.isEmpty { steps.append("start \(starting.map(\.key.number))") }
            for (name, group) in starting where !crashing.contains(name.number) {
                group.isListening = true
                group.spawner?.node.readinessChanged(true)
            }
            for (name, group) in machine.groups where crashing.contains(name.number) || group.wasAskedToStop {
                group.status = .code(1)
                group.spawner?.groupChanged()
            }
            guard let hook = machine.hook.take() else { continue }
            steps.append("\(hook.name) \(hook.node.number)")
            machine.folders[hook.node]?.isAnnounced = true
            hook.done(NodeCommand.Result())
        }
    }

    @Test func nodesStartInTurn() throws {
        _ = try up(3, "mesh: {start: in turn}")
        #expect(steps == ["start [1]", "start [2]", "start [3]"])
    }

    @Test func nodesStartTogetherOnceTheirKnownPeerIsReady() throws {
        _ = try up(3, "nodes: 3")
        #expect(steps == ["start [1]", "start [2, 3]"])
    }

    private let roles = """
        mesh: {known_peers: [4]}
        hooks: {setup: [setup], ready: [ready]}
        roles:
          router: {after: [shard]}
          shard: {nodes: 2, after: [config], hooks: {ready: [shards]}}
          config: {hooks: {ready: [configs]}}
        """

    @Test func aRoleStartsAfterTheHooksOfEarlierOnes() throws {
        _ = try up(nil, roles)
        #expect(steps == ["setup 1", "start [4]", "configs 4", "start [2, 3]", "shards 2", "start [1]", "ready 1"])
        #expect(machine.breach == nil)
    }

    @Test func aLaterRestartNeitherWaitsNorCascades() throws {
        let cluster = try up(nil, roles)
        steps = []
        for (name, operation) in [(NodeName(4), Route.Operation.stop), (1, .restart)] {
            try cluster.requests.change([try #require(cluster.parts.nodes[name])], operation) { _, _ in }
            settle(cluster)
        }
        #expect(steps == ["start [1]"])
    }

    @Test func aRemovedNodeKeepsItsLabelForItsLastEvents() throws {
        let cluster = try up(nil, roles)
        let shard = try #require(cluster.parts.nodes[3])
        cluster.requests.remove([shard], keepingFolders: false, isForced: true) { _, _ in }
        settle(cluster)
        let removal = try #require(cluster.parts.events.unwritten.first { $0.kind == .nodeRemoved })
        #expect(removal.labelled(with: cluster.parts.nodes.labels).message.labelledText == "shard-2: removed")
        #expect(cluster.parts.nodes.labels.label(of: "node-2") == "shard")
    }

    @Test func downStopsTheRolesInReverseOrder() throws {
        let cluster = try up(nil, roles)
        cluster.shutdown.request(keepingData: true) { _ in }
        var rounds: [[Int]] = []
        for _ in 1...3 {
            cluster.turnEnded()
            let stopping = machine.groups.filter { $1.wasAskedToStop && $1.status == nil }
            rounds.append(stopping.keys.sorted().map(\.number))
            for group in stopping.values {
                group.status = .code(0)
                group.spawner?.groupChanged()
            }
        }
        #expect(rounds == [[1], [2, 3], [4]])
    }

    /// The others know of a node that was announced to them, even if it never got ready.
    @Test func whatWasPreparedIsUndoneOnce() throws {
        let cluster = try up(1, "restart: {policy: never}\nhooks: {adding: [adding], removed: [removed]}")
        crashing = [2]
        add(.more(2), to: cluster)
        let node = try #require(cluster.parts.nodes[2])
        for _ in 1...2 { cluster.requests.remove([node], keepingFolders: false, isForced: false) { _, _ in } }
        settle(cluster)
        #expect(steps == ["start [1]", "adding 2", "start [2]", "adding 3", "start [3]", "removed 2"])
        #expect(machine.breach == nil)
    }
}
