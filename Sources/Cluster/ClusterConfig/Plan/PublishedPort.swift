/// An entry of `publish`: a TCP port of the machine's loopback that leads to a port of a node.
package struct PublishedPort: Equatable, Sendable, CustomStringConvertible {
    package enum Target: Equatable, Sendable {
        case number(Int)
        case byIndex(Progression)
        case main
        case named(String)
    }

    /// The machine's port for each node of the role. After a plain number, further nodes take the next numbers.
    let outer: Progression
    /// Nil if the entry is a single number.
    let target: Target?

    package var description: String {
        let outer = outer.step == 1 ? "\(outer.first)" : "\(outer)"
        return switch target {
        case .byIndex(let ports): "\(outer):\(ports)"
        case nil: "\(outer)"
        case .number(let port): "\(outer):\(port)"
        case .main: "\(outer):{{port}}"
        case .named(let name): "\(outer):{{port.\(name)}}"
        }
    }
}

extension NodeSettings {
    /// The node's published ports, by the machine's port that leads to each.
    package var published: [Int: Int] {
        worker.publish.reduce(into: [:]) { ports, entry in
            ports[entry.outer[role?.index ?? name.number]] =
                switch entry.target {
                // On a shared host, a port cannot lead to its own number.
                case nil: host == Self.sharedHost ? port : entry.outer.first
                case .byIndex(let inner): inner[role?.index ?? name.number]
                case .number(let inner): inner
                case .main: port
                case .named(let name): namedPorts.first { $0.name == name }?.port
                }
        }
    }
}

extension ClusterPlan {
    package var publishesPorts: Bool { allRoles.contains { !$0.worker.publish.isEmpty } }

    /// Returns the first node that publishes a port which has another use in the cluster, with an error message.
    package func publishingClash(among nodes: [NodeSettings]) -> (node: NodeSettings, message: String)? {
        guard publishesPorts else { return nil }
        var uses = pagePort.map { [$0: "is the port of the web page"] } ?? [:]
        for node in nodes where hosts == .shared {
            for port in node.listeningPorts + node.published.values {
                uses[port] = "\(node.nameWithRole) already uses"
            }
        }
        for node in nodes {
            for port in node.published.keys.sorted() {
                let remark = hasRole(of: node) ? "" : " until you remove that node, whose role is gone"
                let earlier = uses.updateValue("\(node.nameWithRole) publishes\(remark)", forKey: port)
                guard let use = port > ConfigLimits.port ? "is too high for a port" : earlier else { continue }
                return (
                    node, "\(node.nameWithRole) would publish \(port), which \(use); choose another number in `publish`"
                )
            }
        }
        return nil
    }
}
