import ControlAPI
import Supervision

package enum ProgramVersion: String, Sendable { case old, new }

/// The program from which a hunt upgrades the nodes.
package struct OldVersion: Sendable {
    package let command: [String]
    /// The text of `--from`, which stories repeat; empty if hunt.yaml has the command.
    package let typed: String
    /// The nodes whose `overrides` name another program, and which therefore have no versions.
    private let exceptions: Set<NodeName>
    /// The roles whose command it replaces; nil for all.
    package let roles: Set<String>?

    package init(_ command: [String], typed: String, exceptions: Set<NodeName>, roles: Set<String>? = nil) {
        self.roles = roles
        self.command = command
        self.typed = typed
        self.exceptions = exceptions
    }

    package func applies(to node: NodeName, in cast: Cast) -> Bool {
        !exceptions.contains(node) && !cast.nodes(in: roles, among: [node]).isEmpty
    }

    /// Returns the call after which exactly these nodes start with the old program.
    func call(for nodes: Set<NodeName>) -> APICall {
        APICall(.setCommand, body: OtherCommand(command, for: nodes.sorted()).json.bytes())
    }
}
