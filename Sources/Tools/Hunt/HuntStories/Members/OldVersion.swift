import ControlAPI

package enum ProgramVersion: String, Sendable { case old, new }

/// The program from which a hunt upgrades the nodes.
package struct OldVersion: Sendable {
    package let command: [String]
    /// The text of `--from`, which stories repeat; empty if hunt.yaml has the command.
    package let typed: String
    /// The nodes whose `overrides` name another program, and which therefore have no versions.
    private let exceptions: Set<Int>
    /// The roles whose command it replaces; nil for all.
    package let roles: Set<String>?

    package init(_ command: [String], typed: String, exceptions: Set<Int>, roles: Set<String>? = nil) {
        self.roles = roles
        self.command = command
        self.typed = typed
        self.exceptions = exceptions
    }

    package func applies(to node: Int, in cast: Cast) -> Bool {
        !exceptions.contains(node) && !cast.nodes(in: roles, among: [node]).isEmpty
    }

    /// Splits a command at its blanks, except between quotes and after a backslash. Returns nil if a quote stays open.
    package static func words(in text: String) -> [String]? {
        var words: [String?] = [nil]
        var quote: Character?
        var rest = text[...]
        func add(_ piece: String) { words[words.count - 1] = (words[words.count - 1] ?? "") + piece }
        while let character = rest.popFirst() {
            if character == quote || quote == nil && "'\"".contains(character) {
                quote = quote == nil ? character : nil
                add("")
            } else if character == "\\", quote == nil || quote == "\"" && rest.first.map("\"\\$".contains) == true {
                add(String(rest.popFirst() ?? character))
            } else if character.isWhitespace, quote == nil {
                words.append(nil)
            } else {
                add(String(character))
            }
        }
        return quote == nil ? words.compactMap(\.self) : nil
    }

    /// Returns the call after which exactly these nodes start with the old program.
    func call(for nodes: Set<Int>) -> APICall {
        APICall(.setCommand, body: OtherCommand(command, for: nodes.sorted().map(nodeName)).json.bytes())
    }
}
