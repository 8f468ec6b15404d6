import Basics
import ClusterConfig
import CommandKit
import ControlAPI

/// The volumes that a deployment on Kubernetes already has.
///
/// Kubernetes names a volume claim after the StatefulSet that created it, as in `data-node-b-4`. cluster.yaml does not
/// say which StatefulSet a node was deployed in, so the user passes the existing claims with `--volumes`.
struct VolumeClaims {
    static let none = VolumeClaims()
    static let optionWithNames = "--volumes \"$(kubectl get pvc --output name)\""

    /// The StatefulSet that has created a node's volume, by the node's name in the export.
    var sets: [String: String] = [:]

    /// Returns the error for nodes that would get other names than an earlier export may have given them.
    static func missing(forSets names: [String]) -> Failure {
        Failure(
            .configuration,
            "the nodes have different settings, so they need the StatefulSets \(ReadableText.few(names)). "
                + "A node that has run in another set would start with an empty volume",
            advice: "To keep each node on its volume, add: \(optionWithNames)\n"
                + "For a first deployment, add: --volumes none"
        )
    }
}

extension VolumeClaims {
    /// - Parameter names: the value of `--volumes`. Claims that no StatefulSet has created are ignored.
    init(_ names: String, of plan: ClusterPlan) throws(Failure) {
        if names == "none" { return }
        let roles = plan.allRoles.map { $0.name?.asHostName ?? "node" }
        var strays: [String] = []
        for word in names.split(whereSeparator: { $0.isWhitespace || $0 == "," }) {
            var parts = word.trimmingPrefix("persistentvolumeclaim/").split(
                separator: "-",
                omittingEmptySubsequences: false
            )
            guard parts.count > 2, parts.removeFirst() == "data", let ordinal = Int(parts.removeLast()) else {
                continue
            }
            let set = parts.joined(separator: "-")
            let role = roles.contains(set) ? set : parts.dropLast().joined(separator: "-")
            guard roles.contains(role) else {
                strays.append("data-\(set)-\(ordinal)")
                continue
            }
            if let other = sets.updateValue(set, forKey: "\(role)-\(ordinal)"), other != set {
                throw Failure(
                    .usage,
                    "--volumes has two volumes of \(role)-\(ordinal): data-\(other)-\(ordinal) and data-\(set)-\(ordinal)",
                    advice: "Leave out the one that its pod does not use. `kubectl describe pvc` shows the pod of each"
                )
            }
        }
        let servers = plan.nodeNames.filter { !plan.node($0).isJob && plan.role(of: $0)?.index ?? $0.number == 1 }
        if !strays.isEmpty, let new = servers.map(plan.exportedName).first(where: { sets[$0] == nil }) {
            throw Failure(
                .configuration,
                "no node would use \(ReadableText.few(strays)), and \(new) would start with an empty volume",
                advice: "If you have renamed a role, give it its old name again. "
                    + "If no node needs these volumes, leave them out of --volumes"
            )
        }
        // The list is also empty if kubectl has failed, or has looked into another namespace.
        guard !sets.isEmpty else {
            throw Failure(
                .usage,
                "--volumes names no volume of this cluster, such as data-\(roles[0])-1",
                advice:
                    "Check that kubectl uses the deployment's namespace. For a first deployment, pass: --volumes none"
            )
        }
    }
}
