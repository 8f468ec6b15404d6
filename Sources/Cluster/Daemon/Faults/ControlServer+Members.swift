import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// The requests with which a hunt changes who is in a cluster, and what they run. Only a temporary copy takes them,
/// because the state file does not record what they do.
extension ControlServer {
    func requireCopy() throws(APIError) -> TemporaryCopy {
        try cluster.requireStarting()
        guard let copy = cluster.copy else {
            throw APIError(.conflict, "only a temporary copy takes this request; make one with: supervisor run")
        }
        return copy
    }

    func advanceHooks(of node: Node, joining: Bool, _ reply: Reply) throws(APIError) {
        _ = try requireCopy()
        reply(.success((joining ? cluster.hooks.advanceJoin(of: node) : cluster.hooks.advanceLeave(of: node)).json))
    }

    /// Leaves the node with the files of the template and of the hook `init`, and with its log.
    func wipe(_ node: Node, _ reply: Reply) throws(APIError) {
        _ = try requireCopy()
        guard node.lifecycle.isAtRest else { throw APIError(.conflict, "cannot wipe \(node.name): stop it first") }
        let template = try cluster.currentTemplate()
        let values = cluster.setup.plan.values(of: node.settings, among: cluster.nodes(visibleTo: node))
        let files = try template.render(values)
        cluster.pageCache?.forget(node.name)
        try withAPIError(.internalError, "cannot wipe \(node.name)") {
            try cluster.folders.renew(node.name, files) { NodeTemplate.isLog($0) || $0 == NodeTemplate.initRecord }
            guard case .known = node.settings.id else { return }
            try InitRecord(in: node.folderPath).restoreFiles()
            let paths = template.template.pathsWithIDs(values)
            try cluster.folders.install(files.filter { paths.contains($0.path) }, in: node.name)
        }
        reply(.success(node.status(now: cluster.loop.now).json))
    }

    func setCommand(_ other: OtherCommand, _ reply: Reply) throws(APIError) {
        let copy = try requireCopy()
        if let name = other.nodes.first(where: { NodeName.number(ofName: $0) == nil }) {
            throw APIError(.badRequest, "\"\(name)\" is not the name of a node; expected one such as node-1")
        }
        var sample = cluster.setup.plan.node(1)
        sample.program = other.program
        let filled = try withAPIError(.configuration, sample.program.key) {
            try cluster.setup.plan.filled(sample, among: [sample])
        }
        _ = try WorkerProgram.find([filled], in: cluster.setup.template)
        copy.otherCommand = other
        reply(.success(NodeNames(other.nodes).json))
    }
}

extension OtherCommand {
    var program: NodeProgram { NodeProgram(command: command, key: "the old command") }
}
