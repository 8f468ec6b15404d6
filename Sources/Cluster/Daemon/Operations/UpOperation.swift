import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Planning

/// Handles `up`, `add` and `undelete`. Passes the request to the ``ChangeExecutor``, and builds the reply.
package final class UpOperation {
    private let executor: ChangeExecutor
    /// Whether this daemon has received one of these requests yet.
    private(set) var hasHadRequest = false

    private var parts: SharedParts { executor.parts }

    init(_ executor: ChangeExecutor) {
        self.executor = executor
    }

    /// - Parameter done: gets the nodes that are being started. They are not ready yet.
    package func begin(_ request: ChangeRequest, done: @escaping (Result<AffectedNodes, APIError>) -> Void) {
        hasHadRequest = true
        // If the user has deleted a node's folder, wait for the node's process to exit. The request then recreates the
        // node.
        let deleted = executor.finder.deleted
        deleted.removeIfFolderIsLost(parts.nodes.all)
        guard deleted.haveAllExited else {
            return parts.waiters.once({ deleted.haveAllExited }) { self.begin(request, done: done) }
        }
        done(Result { () throws(APIError) in try perform(request) })
    }

    private func perform(_ request: ChangeRequest) throws(APIError) -> AffectedNodes {
        try parts.activity.check(.addNodes)
        try parts.network.requireForNodes()
        let (plan, configuration) = try executor.plan(request)
        let existing = parts.nodes.all
        let earlierPlan = existing.first?.knownStart?.configuration.plan
        // `add` promises empty nodes, so it warns of old files. It has to look before the new nodes write any.
        let isAdd = request.additions?.isAdd == true
        let onOldFiles =
            isAdd ? GrowthNotes.onLinkedData(of: plan.new.settings, among: plan.new.all, in: parts.layout) : []

        let onJobs = try executor.carryOut(plan, from: configuration)
        executor.saver.saveChanges()

        let new = plan.new.nodes.compactMap { parts.nodes[$0.settings.name] }
        var answer = AffectedNodes(
            (existing + new).filter { plan.actions[$0.name] != nil }.map(\.name),
            skipped: plan.new.skipped.map { parts.layout.nodePath($0) },
            takenBack: plan.new.takenBack.map(\.name),
            restarted: existing.filter { plan.actions[$0.name] == .restart }.map(\.name)
        )
        answer.skippedJobs = parts.nodes.all.filter { plan.skips($0.name) }.compactMap(\.role).distinct
        let notes = UpNotes(configuration: configuration, new: new, nodes: parts.nodes, layout: parts.layout)
        answer.notes = notes.onRenames + onJobs + (isAdd ? onOldFiles : executor.hooks.notesOnMissingSetup(in: new))
        answer.notes +=
            notes.onSides(of: parts.network.faults) + notes.onOrderOfRoles(after: earlierPlan) + notes.onTwins
        answer.notes += executor.copier.store.takeOmissions().map { Sentence($0) }
        return answer
    }
}
