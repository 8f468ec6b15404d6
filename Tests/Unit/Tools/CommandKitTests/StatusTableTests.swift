import ControlAPI
import Posix
import Supervision
import Testing

@testable import CommandKit

/// What `status --watch` shows in a window that is too small for everything.
@Suite struct StatusTableTests {
    private func table(of states: [NodeState], lineLimit: Int?) -> [String] {
        let nodes = states.enumerated().map { index, state in
            NodeStatus(
                name: "node-\(index + 1)",
                state: state,
                port: 4_001 + index,
                isPublic: true,
                directory: ""
            )
        }
        let daemon = ClusterStatus.Supervisor(pid: 7, version: "1", uptimeSeconds: 1)
        let mesh = MeshStatus(isFormed: true, isConverged: true, links: 780, linksExpected: 780)
        let status = ClusterStatus(name: "mesh", directory: "", supervisor: daemon, mesh: mesh, nodes: nodes)
        let table = StatusTable(status: status, style: Style(hasColours: false), width: nil, lineLimit: lineLimit)
        return table.text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    }

    private let summary = "mesh: formed and converged, 780 of 780 links, daemon PID 7"

    @Test(arguments: [1, 2])
    func aPartitionAppearsOnceWhetherOrNotTheSummaryHasIt(ready: Int) throws {
        let nodes = (1...2).map {
            NodeStatus(
                name: "node-\($0)",
                state: $0 <= ready ? .ready : .stopped,
                port: 4_000 + $0,
                isPublic: true,
                directory: ""
            )
        }
        var mesh = MeshStatus(isFormed: false, isConverged: false, links: 0, linksExpected: 1)
        try mesh.faults.divide(into: [["node-1"], ["node-2"]], silently: false)
        let daemon = ClusterStatus.Supervisor(pid: 7, version: "1", uptimeSeconds: 1)
        let status = ClusterStatus(name: "mesh", directory: "", supervisor: daemon, mesh: mesh, nodes: nodes)
        let text = StatusTable(status: status, style: Style(hasColours: false), width: nil).text
        #expect(text.ranges(of: "partitioned 1 | 2").count == 1)
        #expect(text.contains("fault: ") == (ready == 1))
    }

    @Test func nodesInTroubleAreShownFirstAndTheOthersCounted() {
        var states = [NodeState](repeating: .ready, count: 40)
        states[37] = .failed
        states[30] = .backoff
        states[1] = .stopped
        let lines = table(of: states, lineLimit: 9)
        #expect(lines.count == 9)
        #expect(lines[0].hasPrefix("NODE"))
        #expect(lines[1...5].map { $0.prefix { $0 != " " } } == ["node-1", "node-2", "node-3", "node-31", "node-38"])
        #expect(lines[6...] == ["35 more nodes: 35 ready", "", summary])
    }

    @Test(arguments: 1...50) func everyLimitIsKept(_ limit: Int) {
        let lines = table(of: [NodeState](repeating: .ready, count: 40), lineLimit: limit)
        #expect(lines.count <= max(2, limit))
        #expect(lines.last == summary)
        #expect(lines.count { $0.hasPrefix("node-") } == 40 || lines.contains { $0.hasSuffix(" ready") })
    }

    @Test func whereAllNodesFitNoneIsCounted() {
        let states = [NodeState](repeating: .ready, count: 3)
        #expect(table(of: states, lineLimit: 6) == table(of: states, lineLimit: nil))
    }
}
