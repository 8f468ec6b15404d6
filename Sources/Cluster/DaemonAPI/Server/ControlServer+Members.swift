import ClusterConfig
import ControlAPI
import Daemon
import NodeDisk

/// The requests with which a hunt changes who is in a cluster, and what they run. Only a temporary copy takes them,
/// because the state file does not record what they do.
extension ControlServer {
    @discardableResult
    func requireCopy() throws(APIError) -> CopyCleaner {
        guard let copy = parts.copy else {
            throw APIError(.conflict, "only a temporary copy takes this request; make one with: supervisor run")
        }
        return copy
    }

    func advanceHooks(of node: Node, joining: Bool, _ reply: Reply) throws(APIError) {
        try requireCopy()
        reply(joining ? cluster.hooks.advanceJoin(of: node) : cluster.hooks.advanceLeave(of: node))
    }

    func wipe(_ node: Node, _ reply: Reply) throws(APIError) {
        try requireCopy()
        try requireMember(node)
        guard node.lifecycle.isAtRest else {
            throw APIError(.conflict, "cannot wipe \(node: node.name): stop it first")
        }
        network.pageCache?.forget(node.name)
        try cluster.store.wipe(node.stored, among: parts.nodes.visible(to: node))
        reply(.success(node.statusJSON))
    }

    func setCommand(_ other: OtherCommand, _ reply: Reply) throws(APIError) {
        let copy = try requireCopy()
        let named = parts.nodes.all.first { other.nodes.contains($0.name) }?.wanted
        // Without a node, the role whose ports the command may use is unknown.
        if let sample = named ?? (parts.plan.roles.count < 2 ? parts.plan.node(.first) : nil) {
            try cluster.platform.check(other.program, in: sample)
        }
        copy.otherCommand = other
        reply(.success(AffectedNodes(other.nodes).json))
    }
}
