import YAML

/// Warns where a cluster with shared hosts seems to use a role's name as a host name, which resolves only on separate hosts.
struct RoleHostCheck {
    let plan: ClusterPlan
    let files: EnvironmentFiles

    func run() {
        guard plan.hosts == .shared else { return }
        for role in plan.roles {
            let written = files.root["roles"]?[role.name ?? ""]
            let variables = files.variables(of: written).merging(role.worker.environment) { _, own in own }
            let entries = [files.root["worker"], written].flatMap { $0?["env"]?.entries ?? [] }
            let places = Dictionary(entries.map { ($0.key, $0.value) }) { _, own in own }
            for (name, value) in variables.sorted(by: <) {
                check(value, after: name, in: "the variable \(name)", at: places[name] ?? written)
            }
            let words = ([role.worker.command] + role.commands.map(\.command)).joined()
                .flatMap { $0.split { $0 == " " || $0 == "=" } }.map(String.init)
            for (previous, word) in zip(words, words.dropFirst()) {
                let option = previous.hasPrefix("-") ? previous : ""
                check(word, after: option, in: "a command of \(role.name ?? "")", at: written)
            }
        }
    }

    /// - Parameter label: the variable or the option whose value the text is.
    private func check(_ text: String, after label: String, in subject: String, at node: YAMLNode?) {
        let isHost = label.lowercased().contains("host") || label == "-h"
        for address in text.split(separator: ",") {
            let authority = address.firstRange(of: "://").map { address[$0.upperBound...] }
            let parts = ((authority ?? address).prefix { $0 != "/" }.split(separator: "@").last ?? "").split(
                separator: ":"
            )
            guard let host = parts.first.map(String.init),
                isHost || authority != nil || parts.count == 2 && (Int(parts[1]) != nil || parts[1].hasPrefix("{{")),
                plan.nodeNames.contains(where: { plan.role(of: $0)?.hostNames.contains(host) == true })
            else { continue }
            files.problems.warn(
                "\(subject) seems to use `\(host)` as a host name, but \(RoleName.adviceOnSharedHosts)",
                at: (node ?? files.root).position
            )
        }
    }
}
