import ClusterConfig
import YAML

/// Translates the variables in the values of a compose file (Compose Specification, "Interpolation").
///
/// Unlike cluster.yaml, Compose also replaces `$NAME`, reads `$$` as `$`, and takes an unset variable for an empty one.
struct ComposeVariables {
    private static let dialect = ShellLexer.Dialect.compose
    /// In cluster.yaml, these stand for the node's own values.
    static let namesOfNode = ["PORT", "NODE_ID", "PWD"]

    /// The variables of `.env`, and PWD. Those of the user's shell are left out, so that a draft depends only on files.
    let values: [String: String]
    /// Whether ``translated(_:)`` fills in the variables, as `docker compose config` does. ``VariableCheck`` uses that.
    var fillsIn = false

    /// Returns the text with the values of `.env` and the defaults filled in.
    func resolved(_ text: String) -> String {
        Self.dialect.tokens(in: text).map { $0.supportedReference.map(value) ?? $0.text }.joined()
    }

    /// Throws if the variables in a document insert more text than the draft could hold.
    func checkSize(of node: YAMLNode, _ budget: ExpansionBudget) throws(YAMLError) {
        for child in node.items ?? node.entries?.map(\.value) ?? [] { try checkSize(of: child, budget) }
        do {
            for reference in Self.references(in: node.scalarText ?? "") {
                try budget.spend(on: values[reference.name] ?? "")
            }
        } catch {
            throw YAMLError(error.message, at: node.position)
        }
    }

    /// Returns the text as cluster.yaml writes it. Variables stay variables, so no secret is copied from `.env`.
    func translated(_ text: String) -> String {
        if fillsIn { return Draft.literal(resolved(text)) }
        var result = ""
        var plain = ""
        for token in Self.dialect.tokens(in: text) {
            if let reference = token.supportedReference {
                result += Draft.literal(exchange(&plain, with: "")) + translated(reference)
            } else {
                plain += token.text
            }
        }
        return result + Draft.literal(plain)
    }

    /// Whether a variable has neither a default nor a value that Compose accepts.
    func lacksValue(for reference: VariableReference) -> Bool {
        if let value = values[reference.name] { return value.isEmpty && reference.operation == ":?" }
        // Compose sets the project's name itself, so its default never applies.
        return reference.operation.isEmpty || reference.operation.hasSuffix("?")
            || reference.name == "COMPOSE_PROJECT_NAME"
    }

    /// Whether the text has a form that the specification lacks, such as `${NAME/a/b}`.
    static func hasUnknownForm(_ text: String) -> Bool {
        ComposeVariables(values: [:]).resolved(text.replacing("$$", with: "")).contains("${")
    }

    /// Splits `NAME=value`. A bare name has no value.
    static func assignment(_ text: String) -> (name: String, value: String?) {
        let name = String(text.prefix { $0 != "=" })
        return (name, name == text ? nil : String(text.dropFirst(name.count + 1)))
    }

    static func references(in text: String) -> [VariableReference] {
        dialect.references(in: text).filter(\.isSupported)
    }

    /// Splits a command as Compose does, and leaves its variables for later. Returns nil for an open quote.
    static func words(of command: String) -> [String]? {
        ShellLexer.Dialect.composeCommand.words(in: command) { token in
            // Without braces, `"$A"b` would become `$Ab`.
            if let reference = token.supportedReference, reference.operation.isEmpty { return "${\(reference.name)}" }
            return token.text == "$" && token.kind != .unclosedVariable ? "$$" : token.text
        }
    }

    private func value(of reference: VariableReference) -> String {
        reference.value(given: values[reference.name], expand: resolved) ?? ""
    }

    private func translated(_ reference: VariableReference) -> String {
        let name = reference.name
        if Self.namesOfNode.contains(name) { return Draft.literal(value(of: reference)) }
        if reference.operation.isEmpty { return values[name] == nil ? "${\(name):-}" : "${\(name)}" }
        // In a script, the node's shell reads the message of `${NAME:?message}`, and would interpret its quotes.
        let argument = reference.argument.filter { !reference.operation.hasSuffix("?") || !"'\"`".contains($0) }
        return "${\(name)\(reference.operation)\(translated(argument))}"
    }
}

extension ShellLexer.Token {
    fileprivate var supportedReference: VariableReference? { reference?.isSupported == true ? reference : nil }
}
