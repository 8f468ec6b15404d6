import DaemonNetwork

/// Finds out when the nodes and the wire have carried out all requests, and announced all changes.
package final class Syncs {
    private let nodes: NodeRegistry
    private let network: Network
    private let waiters: Waiters
    /// The number of the latest request.
    private(set) var latest = 0

    init(_ nodes: NodeRegistry, _ network: Network, _ waiters: Waiters) {
        self.nodes = nodes
        self.network = network
        self.waiters = waiters
    }

    /// Asks everybody to sync, and returns the number of the request.
    package func request() -> Int {
        latest += 1
        for node in nodes.all { node.driver.sync(request: latest) }
        network.sync(request: latest)
        return latest
    }

    /// Whether every ready node and the wire process have answered this request or a later one.
    func isAnswered(_ request: Int) -> Bool {
        nodes.all.allSatisfy { $0.hasSynced(request) } && network.hasSynced(request)
    }

    /// Asks everybody to sync, and calls `done` with the number of the request when all have answered or the time is up.
    package func request(within timeout: Duration?, done: @escaping (Int) -> Void) {
        let sync = request()
        waiters.once({ self.isAnswered(sync) }, orAfter: timeout) { done(sync) }
    }
}

extension Node {
    /// Whether the node has answered this sync request or a later one. Nobody waits for a node that is not ready.
    package func hasSynced(_ request: Int) -> Bool { state != .ready || driver.hasSynced(request) }
}
