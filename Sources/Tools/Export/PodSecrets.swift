import ClusterConfig

/// Gives the pods the variables that cluster.yaml refers to, from a Secret that the user makes.
///
/// Kubernetes has no syntax for a default. So the default is in the ConfigMap, and an optional key of the Secret
/// overrides it.
struct PodSecrets {
    let variables: TargetVariables
    /// The name of the Secret.
    let name: String
    /// The name of the environment variable that holds each reference's value in a pod. It gets the prefix `SUPPLIED_`
    /// if some pod already uses the plain name for another value.
    private var names: [TargetVariables.Reference: String] = [:]

    init(_ deployment: Deployment) {
        variables = deployment.variables
        name = "\(deployment.plan.name)-variables"
        var counts: [String: Int] = [:]
        for reference in variables.supplied {
            let isSetOtherwise = deployment.nodes.contains { node in
                let own = node.variables[reference.name].map { variables.deferred.whole($0) != reference }
                return own == true || node.variableFiles.sets(reference.name)
            }
            let isOfPod = PodVariable.fields.contains { $0.name == reference.name }
            let isTaken = isSetOtherwise || isOfPod || counts[reference.name] != nil
            counts[reference.name, default: 0] += 1
            names[reference] = isTaken ? "SUPPLIED_\(counts[reference.name] ?? 1)_\(reference.name)" : reference.name
        }
    }

    /// The entries of the ConfigMap.
    var defaults: [String: String] {
        names.reduce(into: [:]) { defaults, entry in defaults[entry.value] = entry.key.fallback }
    }

    /// Returns the name of the pod's variable that has the value.
    func name(of reference: TargetVariables.Reference, in node: ExportedNode) -> String {
        node.variableFiles.sets(reference.name) ? reference.name : names[reference] ?? reference.name
    }

    /// Returns the entries of a container's `env`.
    func entries(of node: ExportedNode) -> [String] {
        node.suppliedReferences(variables.deferred).flatMap { reference in
            let optional = reference.fallback == nil ? "" : ", optional: true"
            return [
                "- name: \(name(of: reference, in: node).yamlScalar)",
                "  valueFrom: {secretKeyRef: {name: \(name), key: \(reference.name.yamlScalar)\(optional)}}",
            ]
        }
    }
}
