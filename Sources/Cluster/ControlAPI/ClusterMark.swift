/// Tells the built-in nodes of one cluster from those of another on the same machine.
///
/// Nodes keep dialling a member that has stopped, and another cluster may take its port meanwhile. So a node that dials
/// a port of its own cluster names that cluster, and a node of any other refuses. At all other addresses it names none:
/// those come from the user, who may join two clusters on purpose.
package struct ClusterMark: Equatable, Sendable {
    /// The variable in which a node gets the ``text``.
    package static let variable = "SUPERVISOR_MESH"

    package let id: String
    /// The ports of `localhost` that members have, or have had.
    package var ports: Set<Int>

    package init(id: String, ports: Set<Int>) {
        self.id = id
        self.ports = ports
    }

    package init(text: String) {
        let words = text.utf8.split(separator: UInt8(ascii: " ")).map(Substring.init)
        self.init(id: String(words.first ?? ""), ports: Set(words.dropFirst().compactMap { Int($0) }))
    }

    /// The id and the ports, separated by spaces.
    package var text: String { ([id] + ports.sorted().map(String.init)).joined(separator: " ") }
}
