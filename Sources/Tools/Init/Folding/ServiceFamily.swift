import Basics

// A draft begins with a role for each service. Numbered services such as node1, node2 and node3 are then folded into one
// role, so that `up 5` and `add` can make more of them.
//
//     ServiceFamily   finds such services, and tries to fold them with and without the first
//     RoleFold        merges their roles, key by key
//     TextPattern     finds the lists of peers in their texts; NumberedText finds the numbers that grow
//     FoldCheck       expands the new role again, and compares each node with its service

/// The services whose names differ only in one number, in the order of that number.
struct ServiceFamily {
    /// Their name without the number, such as `node`.
    let stem: String
    let members: [ComposeRole]

    /// Returns the draft with each family folded that can be. The others get a comment that says why not.
    static func foldAll(_ roles: [ComposeRole], in unfolded: Draft) -> Draft {
        var draft = unfolded
        var tried: Set<String> = []
        for family in families(among: roles.filter { $0.nodeCount == 1 && !$0.isJob }) {
            let names = family.members.map(\.service.role)
            guard tried.isDisjoint(with: names) else { continue }
            tried.formUnion(names)
            draft = family.fold(in: draft)
        }
        return draft
    }

    /// Returns the largest families first. A name with several numbers, such as `shard1-2`, is in several.
    private static func families(among roles: [ComposeRole]) -> [ServiceFamily] {
        let entries = roles.flatMap { role in
            let name = NumberedText(role.service.name)
            return name.numbers.indices.reversed().map {
                (pattern: name.replacingNumber(at: $0, with: "#"), number: Int(name.numbers[$0]) ?? 0, role: role)
            }
        }
        let families = entries.map(\.pattern).distinct.map { pattern in
            ServiceFamily(
                stem: ["-#", "_#", ".#", "#"].reduce(pattern) { $0.replacing($1, with: "") },
                members: entries.filter { $0.pattern == pattern }.sorted(on: \.number).map(\.role)
            )
        }
        return families.filter { $0.members.count > 1 }.sorted(on: \.members.count, by: >)
    }

    private func fold(in draft: Draft) -> Draft {
        let first = members[0].service
        var result = draft
        do throws(FoldObstacle) {
            // In commands, `node-1` always means the cluster's first node, so a role must not begin with `node-0`.
            if first.name == "node-0" {
                throw FoldObstacle("the supervisor numbers its nodes from 1, not from 0")
            }
            return try RoleFold(self, seedCount: 0, in: draft).folded()
        } catch let obstacle {
            do throws(FoldObstacle) {
                guard members.count > 2 else { throw obstacle }
                result = try RoleFold(self, seedCount: 1, in: draft).folded()
                result[first.role].addComment(
                    "\(first.name) was not merged with the similar services into one role, because \(obstacle.reason). "
                        + "You need not change this."
                )
            } catch {
                let names = ReadableText.few(members.map(\.service.name))
                result[first.role].addComment("\(names) were not merged into one role, because \(error.reason).")
            }
        }
        return result
    }
}

/// The reason why services cannot be one role.
struct FoldObstacle: Error {
    let reason: String

    init(_ reason: String) {
        self.reason = reason
    }
}
