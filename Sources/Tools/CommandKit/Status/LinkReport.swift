import ControlAPI
import Supervision

/// The faults of links, with like ones on one line: `1 – 2,3: down`, `1 – all: no fault`.
package struct LinkReport {
    /// In the order of the pairs.
    package let lines: [String]

    /// - Parameters:
    ///   - pairs: the links to report, each in the direction in which to name its nodes.
    ///   - count: the number of nodes in the cluster.
    package init(
        _ faults: Faults,
        _ pairs: some Sequence<(NodeName, NodeName)>,
        among count: Int,
        _ labels: NodeLabels = NodeLabels()
    ) {
        let links = Self.links(faults, pairs)
        let isEveryLink = links.reduce(0) { $0 + $1.others.count } == count * (count - 1) / 2
        if isEveryLink, links.count > 1, let remark = links.first?.remark, remark.direction == .both,
            links.allSatisfy({
                $0.remark == remark && $0.one != .client && !$0.others.contains(.client)
            })
        {
            lines = ["all – all: \(remark.text)"]
        } else {
            lines = links.map { $0.line(among: count, labels) }
        }
    }

    /// A fault that the links of one node with some others share.
    private struct Links {
        let one: NodeName
        let remark: LinkRemark
        var others: [NodeName] = []

        func line(among count: Int, _ labels: NodeLabels) -> String {
            let peers = one == .client ? count : count - 1
            let isWithAll = others.count > 1 && others.count == peers && !others.contains(.client)
            let one = labels.shortName(of: one)
            let others = isWithAll ? "all" : others.map(labels.shortName).joined(separator: ",")
            switch remark.direction {
            case .both: return "\(one) – \(others): \(remark.text)"
            case .forth: return "\(one) → \(others): \(remark.text)"
            case .back: return "\(others) → \(one): \(remark.text)"
            }
        }
    }

    private static func links(_ faults: Faults, _ pairs: some Sequence<(NodeName, NodeName)>) -> [Links] {
        var result: [Links] = []
        var places: [NodeName: [LinkRemark: Int]] = [:]
        var seen: Set<NodePair> = []
        for (one, other) in pairs where seen.insert(NodePair(one, other)).inserted {
            let remarks = faults.remarks(on: one, other)
            let alone = LinkRemark(.both, faults.isCut(one, other) ? "cut by the partition" : "no fault")
            for remark in remarks.isEmpty ? [alone] : remarks {
                let place = places[one]?[remark] ?? result.count
                if place == result.count {
                    result.append(Links(one: one, remark: remark))
                    places[one, default: [:]][remark] = place
                }
                result[place].others.append(other)
            }
        }
        return result
    }
}

extension ClusterStatus {
    /// The names that can be the ends of a link.
    package var linkEnds: [NodeName] { nodes.map(\.name) + (hasClient ? [NodeName.client] : []) }

    var partitionLine: String? { mesh.faults.partitionLine(naming: NodeLabels(self).shortName) }

    /// A line for the partition, for like faults of a node's links, for each node with faults, and for each trap.
    package var faultLines: [String] {
        let faults = mesh.faults
        let links = LinkReport(
            faults,
            faults.faultyLinks.map { ($0.first, $0.second) },
            among: members.count,
            NodeLabels(self)
        )
        let ofNodes = nodes.filter { $0.faults != NodeFaults() }.map {
            "\($0.label ?? $0.name.text): \($0.faults.texts.joined(separator: ", "))"
        }
        return (partitionLine.map { [$0] } ?? []) + links.lines + ofNodes + traps.map(\.text)
    }
}
