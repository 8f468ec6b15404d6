import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning

/// Pairs the roles that have left cluster.yaml with those that are new in it.
///
/// A new role with the same command takes the old one's nodes. One that is only similar may be meant as its successor
/// too, and must not start empty without a word.
struct RoleRenames {
    /// The new name of each renamed role.
    private(set) var names: [String: String] = [:]
    /// Why the new roles must not start; nil if they may.
    private(set) var refusal: APIError?

    /// - Parameter hasData: whether a node's program has stored anything in its working directory.
    init(of nodes: [Node], in plan: ClusterPlan, _ layout: Layout, hasData: (Node) -> Bool) {
        let orphans = nodes.filter { $0.role != nil && !plan.hasRole(of: $0.wanted) }
        for name in orphans.compactMap(\.role).distinct {
            let members = orphans.filter { $0.role == name }
            let (old, earlier) = (members[0].wanted, members[0].configuration.plan)
            let candidates = plan.roleNames.filter { new in
                let indices = nodes.filter { $0.role == new }.map(\.wanted.role?.index)
                return earlier.role(named: new) == nil && !members.contains { indices.contains($0.wanted.role?.index) }
            }
            .map { plan.node(old.name, as: NodeRole($0, index: old.role?.index ?? 1)) }.filter {
                $0.isJob == old.isJob
            }
            if candidates.isEmpty { continue }
            let rivals = orphans.filter { $0.role != name }.map(\.wanted)
            let match = RoleMatch(for: old.worker.command, among: candidates)
            if match.isExact, let new = Self.successor(of: old, among: match.closest, rivals: rivals) {
                names[name] = new.role?.name
                continue
            }
            let users = earlier.roles.filter { $0.after.contains(name) }.compactMap { plan.role(named: $0.name) }
            // An empty `directory` does not prove that the old role has no data: Redis, for example, may write its first
            // file only when it stops. If the new role ran in the same directory, the two servers would overwrite each
            // other's file. So a shared directory is treated like one with data.
            let holdsData = members.contains { node in
                let directory = node.lastStart.settings.workingDirectory
                return node.isMarked || hasData(node)
                    || node.lastStart.settings.worksOutsideItsFolder(in: layout)
                        && candidates.contains { $0.workingDirectory == directory }
            }
            let similar =
                match.closest.first
                ?? candidates.first { new in users.contains { $0.after.contains(new.role?.name ?? "") } }
            if let similar, old.isJob ? match.isExact : holdsData {
                refusal = Self.refusal(of: similar, beside: members, layout)
            }
        }
    }

    /// Returns the only new role with the old command. Among several, all keys of `worker` have to agree.
    private static func successor(of old: NodeSettings, among candidates: [NodeSettings], rivals: [NodeSettings])
        -> NodeSettings?
    {
        let tests: [(NodeSettings) -> Bool] = [
            { $0.worker.command == old.worker.command }, { $0.worker == old.worker },
        ]
        guard let isAlike = tests.first(where: { candidates.count(where: $0) == 1 && !rivals.contains(where: $0) }),
            let new = candidates.first(where: isAlike)
        else { return nil }
        // With `{{role}}` in a path or a host name, the program would look for its data in another place.
        var renamed = old
        renamed.role = new.role
        let keepsPaths = [renamed, new].contains { workerWithoutHostName($0) == workerWithoutHostName(old) }
        let keepsHostName = [renamed, new].contains { $0.configuredHostName == old.configuredHostName }
        return old.isJob || keepsPaths && keepsHostName ? new : nil
    }

    private static func workerWithoutHostName(_ node: NodeSettings) -> WorkerPlan? {
        var worker = (try? node.filled(among: []))?.worker
        worker?.hostName = nil
        return worker
    }

    private static func refusal(of new: NodeSettings, beside members: [Node], _ layout: Layout) -> APIError {
        let (name, old) = (new.role?.name ?? "", members[0].role ?? "")
        let places = ReadableText.few(members.map { $0.lastStart.settings.workingPath(in: layout) }.distinct)
        var way: Sentence =
            "If you have renamed the role and changed its `command`, make these two changes one after the other. "
            + "First put the old `command` back under the new name, and type `supervisor up --update`. "
            + "Then set the new `command`, and type `supervisor up --update` again. "
            + "Rename only one role at a time. This does not work if the role uses the placeholder {{role}}"
        let earlier = members[0].lastStart.settings
        if let pattern = earlier.worker.hostName, new.worker.command == earlier.worker.command,
            new.configuredHostName != earlier.configuredHostName
        {
            let kept = pattern.replacing("{{role}}", with: old)
            way =
                "If you have only renamed the role, its nodes can keep their data. "
                + "They also have to keep their old host names, because some servers find their data by the host "
                + "name. So set `hostname: \"\(kept)\"` in the role `\(name)`, and try again"
        }
        let lines: [Sentence] = [
            "the role `\(old)` is gone from cluster.yaml, and the role `\(name)` is new. "
                + "The supervisor cannot tell whether `\(name)` should get the old data in \(places), so nothing was "
                + "changed",
            way,
            Advice.remove(members, keepingFolders: true).offered(
                "If the role \(name) should start without that data, first remove the old nodes but keep their folders"
            ),
        ]
        return APIError(.conflict, lines.joined(separator: "\n"))
    }
}
