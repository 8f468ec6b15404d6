import Basics
import ClusterConfig

/// The variables of cluster.yaml that the user supplies at the target, so that the export need not contain their values.
struct TargetVariables {
    typealias Reference = DeferredVariables.Reference

    /// The file with the values, as the comments in an export call it.
    static let file = "variables.env"

    let deferred: DeferredVariables
    /// The references that no `env_file` of their node satisfies.
    let supplied: [Reference]

    init(of nodes: [ExportedNode], _ deferred: DeferredVariables) {
        self.deferred = deferred
        supplied = nodes.flatMap { $0.suppliedReferences(deferred) }.distinct
    }

    /// Returns the names, such as `A and B (optional)`.
    static func list(_ references: [Reference]) -> String {
        let required = Set(references.filter { $0.fallback == nil }.map(\.name))
        let names = references.map(\.name).distinct.sorted()
        return ReadableText.list(names.map { required.contains($0) ? $0 : "\($0) (optional)" })
    }

    /// Returns the note that tells the user to supply the values; none if there are no references.
    static func notes(on references: [Reference], commentIn place: String) -> [String] {
        if references.isEmpty { return [] }
        return [
            "\(list(references)): the output refers to each variable, and does not contain its value; "
                + "the comment \(place) shows how to supply it"
        ]
    }
}

extension DeferredVariables {
    /// Returns a text for people, with its variables as cluster.yaml has them.
    func written(_ text: String) -> String { replacing(in: text, by: \.text) }

    /// Returns a word for a script, in which the shell fills in the variables.
    ///
    /// - Parameter other: returns the shell's expression for a character that stands for something else.
    func forShell(_ word: String, other: (Unicode.Scalar) -> String? = { _ in nil }) -> String {
        var (filled, literal) = ("", "")
        for scalar in word.unicodeScalars {
            guard let value = other(scalar) ?? reference(scalar)?.text else {
                literal.unicodeScalars.append(scalar)
                continue
            }
            filled += (literal.isEmpty ? "" : ReadableText.forShell(literal)) + "\"\(value)\""
            literal = ""
        }
        return filled + (literal.isEmpty && !word.isEmpty ? "" : ReadableText.forShell(literal))
    }
}

extension ExportedNode {
    func references(_ deferred: DeferredVariables) -> [DeferredVariables.Reference] {
        (command + (readiness ?? []) + sortedVariables.map(\.value)).flatMap(deferred.references).distinct
    }

    /// Returns the references to variables that the node does not get from its `env_file`.
    func suppliedReferences(_ deferred: DeferredVariables) -> [DeferredVariables.Reference] {
        references(deferred).filter { !variableFiles.sets($0.name) }
    }
}
