import ControlAPI

/// Restarts the servers whose intercepted calls nobody answers any more. A job may still finish without those calls.
struct CutOffNodes {
    let activity: ClusterActivity
    let events: EventLog
    let executor: StepExecutor

    /// - Parameter hasHadUp: whether this daemon has got the request of the `up` that started it.
    func restart(_ candidates: [Node], hasHadUp: Bool) {
        let servers = candidates.filter { $0.isWanted && !$0.isJob }
        for node in servers {
            let reason = "it has been unable to open connections since the supervisor's processes were killed"
            events.record(.warning, node: node.name, message: "\(node: node.name): restarting, because \(reason)")
        }
        guard activity.current == .running else { return }
        // Nodes with roles are only stopped if that request is still to come. It then starts them together with the
        // nodes that have died, in the order of `after`.
        let awaitsUp = !hasHadUp && servers.contains { $0.role != nil }
        executor.begin(awaitsUp ? .stop(.request) : .restart, for: servers)
    }
}
