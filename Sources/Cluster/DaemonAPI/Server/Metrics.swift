import ControlAPI
import Posix
import Supervision

/// The cluster's metrics in the text format of Prometheus, version 0.0.4.
enum Metrics {
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    static func text(of status: ClusterStatus, events: Int, logReaders: Int) -> String {
        let own = (try? ProcessMemory.bytes(of: CurrentProcess.pid)) ?? 0
        var page = MetricsPage()
        page.gauge("supervisor_uptime_seconds", "How long the daemon has run.", status.supervisor?.uptimeSeconds ?? 0)
        page.gauge("supervisor_memory_bytes", "Proportional set size of the daemon.", Double(own))
        page.gauge("supervisor_mesh_links", "Pairs of ready nodes that are linked.", Double(status.mesh.links))
        page.gauge(
            "supervisor_mesh_links_expected",
            "Pairs of ready nodes that should be.",
            Double(status.mesh.linksExpected)
        )
        page.gauge("supervisor_mesh_formed", "1 when all expected links are there.", status.mesh.isFormed ? 1 : 0)
        if let isConverged = status.mesh.isConverged {
            page.gauge("supervisor_mesh_converged", "1 when all pools are equal, too.", isConverged ? 1 : 0)
        }
        page.gauge(
            "supervisor_mesh_links_cut",
            "Pairs that faults keep from being linked.",
            Double(status.mesh.linksCut)
        )
        page.gauge("supervisor_faults", "Faults that were set and not healed.", Double(status.faultCount))
        page.gauge("supervisor_log_readers", "Clients that read logs over the control socket.", Double(logReaders))
        page.counter(
            "supervisor_events_total",
            "Events, over restarts of the daemon too.",
            Double(events)
        )
        page.states(status)
        page.nodes("supervisor_node_peers", "gauge", "Peers that the node is linked with.", status) {
            ($0.peers?.count).map(Double.init)
        }
        page.nodes("supervisor_node_ready", "gauge", "1 when the node is ready.", status) { $0.state == .ready ? 1 : 0 }
        page.nodes("supervisor_node_restarts_total", "counter", "Restarts by policy.", status) { Double($0.restarts) }
        page.nodes("supervisor_node_uptime_seconds", "gauge", "How long the node's process has run.", status) {
            $0.uptimeSeconds
        }
        page.nodes("supervisor_node_cpu_seconds_total", "counter", "Processor time of the node's processes.", status) {
            $0.cpuSeconds
        }
        page.nodes("supervisor_node_memory_bytes", "gauge", "Proportional set size of the node's processes.", status) {
            $0.memoryBytes.map(Double.init)
        }
        page.nodes("supervisor_node_transactions", "gauge", "Transactions in the node's pool.", status) {
            $0.transactions.map(Double.init)
        }
        page.nodes("supervisor_node_rejected_total", "counter", "Transactions that the node has rejected.", status) {
            $0.transactions == nil ? nil : Double($0.rejected)
        }
        page.traffic("sent", "Bytes sent to", status, \.sent)
        page.traffic("received", "Bytes received from", status, \.received)
        return page.text
    }
}

/// Builds the text of the metrics page.
private struct MetricsPage {
    private(set) var text = ""

    mutating func gauge(_ name: String, _ help: String, _ value: Double) {
        head(name, "gauge", help)
        text += "\(name) \(Self.text(value))\n"
    }

    mutating func counter(_ name: String, _ help: String, _ value: Double) {
        head(name, "counter", help)
        text += "\(name) \(Self.text(value))\n"
    }

    /// Adds the number of nodes in each state.
    mutating func states(_ status: ClusterStatus) {
        head("supervisor_nodes", "gauge", "Nodes by state.")
        for state in NodeState.allCases {
            let count = status.nodes.count { $0.state == state }
            text += "supervisor_nodes{state=\"\(state.rawValue)\"} \(count)\n"
        }
    }

    /// Adds a metric for each node that has a value.
    mutating func nodes(
        _ name: String,
        _ type: String,
        _ help: String,
        _ status: ClusterStatus,
        _ value: (NodeStatus) -> Double?
    ) {
        head(name, type, help)
        for node in status.nodes {
            let role = node.role.map { ",role=\"\($0)\"" } ?? ""
            if let value = value(node) { text += "\(name){node=\"\(node.name)\"\(role)} \(Self.text(value))\n" }
        }
    }

    /// Adds one direction of the bytes, for each node and for each of its links.
    mutating func traffic(_ direction: String, _ help: String, _ status: ClusterStatus, _ bytes: (ByteCounts) -> Int) {
        nodes("supervisor_node_\(direction)_bytes_total", "counter", "\(help) other nodes.", status) { node in
            node.traffic.map { Double(bytes($0.total)) }
        }
        let name = "supervisor_link_\(direction)_bytes_total"
        head(name, "counter", "\(help) one peer.")
        for node in status.nodes {
            guard let traffic = node.traffic else { continue }
            for peer in traffic.peers {
                text += "\(name){node=\"\(node.name)\",peer=\"\(peer)\"} \(bytes(traffic[peer]))\n"
            }
        }
    }

    /// Returns whole numbers without a fraction.
    private static func text(_ value: Double) -> String {
        Int(exactly: value).map(String.init) ?? "\(value)"
    }

    private mutating func head(_ name: String, _ type: String, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
    }
}
