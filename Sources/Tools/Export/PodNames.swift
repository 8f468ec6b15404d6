import Basics
import ClusterConfig
import CommandKit
import Supervision

/// The names of a cluster's pods, and so of their volumes. They stay the same when the cluster grows or shrinks.
struct PodNames {
    /// The plan to export.
    let plan: ClusterPlan
    /// The number of the node whose set is called `node`.
    let main: NodeName
    /// The name of each node's pod, beginning with that of node-1.
    let all: [String]
    /// What the user has to know in order to keep the volumes.
    let notes: [String]

    /// - Parameter chosenMain: the value of `--main`.
    init(_ written: ClusterPlan, _ files: ProgramFiles, at place: Place, main chosenMain: NodeName?) throws(Failure) {
        func nodes(of plan: ClusterPlan) throws(Failure) -> [ExportedNode] {
            try Deployment(plan, files, at: place).nodes
        }
        var first = written
        first.nodes = NodeSet.decidingCount
        plan = written.sharingSubstitutePeers
        let choosesMain = chosenMain == nil && plan.roles.isEmpty
        main =
            if !choosesMain { chosenMain ?? .first } else {
                NodeSet.startOfLargest(among: try nodes(of: first.sharingSubstitutePeers))
            }
        let exported = try nodes(of: plan)
        let sets = NodeSet.all(of: exported, main: main)
        all = sets.flatMap(\.pods)

        let earlierNodes = plan == written ? exported : try nodes(of: written)
        let earlierMain = NodeSet.startOfLargest(among: earlierNodes)
        let earlier = NodeSet.all(of: earlierNodes, main: earlierMain).flatMap(\.pods)
        let canKeep = NodeSet.all(of: exported, main: earlierMain).flatMap(\.pods) == earlier
        let upgrade = Self.note(from: earlier, to: all, keptBy: canKeep ? earlierMain : nil)
        let absent = chosenMain.flatMap { $0.number > written.nodes ? $0 : nil }.map {
            "--main: there is no \($0), so no StatefulSet gets the name `node`. "
                + "If that renames a running pod, the pod starts with an empty volume"
        }
        notes = [
            absent, Self.note(on: sets.filter { !$0.isJob }), choosesMain && plan.hosts == .shared ? upgrade : nil,
        ].compactMap(\.self)
    }

    private static func note(on sets: [NodeSet]) -> String? {
        guard sets.count > Set(sets.map(\.nodes[0].role?.name)).count else { return nil }
        return "the nodes' settings differ, so they are in the StatefulSets \(ReadableText.few(sets.map(\.name))). "
            + "A node that has moved to another set since your last export starts with an empty volume; "
            + "compare with `kubectl get statefulsets`, and delete the sets that are no longer exported"
    }

    /// Names the pods whose names differ in manifests of version 0.3.1 and earlier, where the largest set is called
    /// `node`.
    private static func note(from earlier: [String], to now: [String], keptBy main: NodeName?) -> String? {
        let renamed = zip(earlier, now).filter { $0 != $1 }.map { "\($0) is now \($1)" }
        if renamed.isEmpty { return nil }
        let advice =
            main.map { "keep the volumes by adding --main \($0) to this and every later export" }
            ?? "these pods start with empty volumes; see \"Kubernetes\" in CHANGELOG.md"
        return "if you have applied an export of version 0.3.1 or older (\(ReadableText.few(renamed))), \(advice)"
    }
}

extension ClusterPlan {
    /// This plan with one list of known peers for all nodes, if a configured peer does not exist yet, or is a client.
    ///
    /// Each node would otherwise get its own replacement for that peer. Two nodes would then need two StatefulSets, and
    /// adding node-3 would merge the sets and rename a pod.
    fileprivate var sharingSubstitutePeers: ClusterPlan {
        let hasReplacedPeer = mesh.knownPeers.map(node).contains { peer in
            peer.isPublic && (peer.name.number > nodes || peer.isBesideMesh && !peer.isJob && !peer.canBeKnownPeer)
        }
        guard hasReplacedPeer else { return self }
        let names = nodeNames
        let lists = Set(names.map { knownNodes(of: $0, existing: names) })
        guard lists.count > 1 else { return self }
        var plan = self
        plan.mesh.knownPeers = Set(lists.joined()).sorted()
        return plan
    }
}
