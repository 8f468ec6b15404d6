/// Translates the variables in the values of a compose file (Compose Specification, "Interpolation").
///
/// Unlike cluster.yaml, Compose also replaces `$NAME`, reads `$$` as `$`, and takes an unset variable for an empty one.
struct ComposeVariables {
    /// `$NAME`, or `${NAME:-argument}` with any operation.
    struct Reference {
        let name: String
        var operation: Substring = ""
        var argument = ""
    }

    private enum Piece {
        case text(String)
        case variable(Reference)
    }

    /// Bounds the recursion into nested defaults. A longer reference counts as plain text.
    private static let maxReferenceLength = 1000
    /// In cluster.yaml, these stand for the node's own values.
    static let namesOfNode = ["PORT", "NODE_ID"]

    /// The variables of `.env`. Those of the user's shell are left out, so that a draft depends only on files.
    let values: [String: String]

    /// Returns the text with the values of `.env` and the defaults filled in.
    func resolved(_ text: String) -> String {
        Self.pieces(of: text).map { piece in
            switch piece {
            case .text(let text): text
            case .variable(let reference): value(of: reference)
            }
        }.joined()
    }

    /// Returns the text as cluster.yaml writes it. Variables stay variables, so no secret is copied from `.env`.
    func translated(_ text: String) -> String {
        Self.pieces(of: text).map { piece in
            switch piece {
            case .text(let text): Draft.literal(text)
            case .variable(let reference): translated(reference)
            }
        }.joined()
    }

    /// Whether a variable has neither a default nor a value that Compose accepts.
    func lacksValue(for reference: Reference) -> Bool {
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

    static func references(in text: String) -> [Reference] {
        pieces(of: text).flatMap { piece -> [Reference] in
            if case .variable(let reference) = piece { [reference] + references(in: reference.argument) } else { [] }
        }
    }

    /// Returns the name of a variable at the beginning of a text; empty if there is none.
    static func name(beginning text: Substring) -> String {
        if text.first?.isNumber == true { return "" }
        return String(text.prefix { $0 == "_" || $0.isASCII && ($0.isLetter || $0.isNumber) })
    }

    /// Splits a command as Compose does: quotes and backslashes count, but no shell runs. Returns nil for an open quote.
    static func words(of command: String) -> [String]? {
        var words: [String] = []
        var word: String?
        var quote: Character?
        var rest = command[...]
        while let character = rest.popFirst() {
            let start = rest.startIndex
            if character == "$", takeReference(from: &rest) != nil {
                word = (word ?? "") + "$\(command[start..<rest.startIndex])"
            } else if character == "\\", quote != "'", let escaped = rest.popFirst() {
                if escaped != "\n" { word = (word ?? "") + String(escaped) }
            } else if character == quote || quote == nil && "'\"".contains(character) {
                quote = quote == nil ? character : nil
                word = word ?? ""
            } else if quote == nil, character.isWhitespace {
                if let whole = word.take() { words.append(whole) }
            } else {
                word = (word ?? "") + String(character)
            }
        }
        if let word { words.append(word) }
        return quote == nil ? words : nil
    }

    private func value(of reference: Reference) -> String {
        let found = values[reference.name]
        let present = reference.operation.hasPrefix(":") && found == "" ? nil : found
        switch reference.operation.last {
        case "-": return present ?? resolved(reference.argument)
        case "+": return present == nil ? "" : resolved(reference.argument)
        default: return present ?? ""
        }
    }

    private func translated(_ reference: Reference) -> String {
        let name = reference.name
        if Self.namesOfNode.contains(name) { return Draft.literal(value(of: reference)) }
        if reference.operation.isEmpty { return values[name] == nil ? "${\(name):-}" : "${\(name)}" }
        // In a script, the node's shell reads the message of `${NAME:?message}`, and would interpret its quotes.
        let argument = reference.argument.filter { !reference.operation.hasSuffix("?") || !"'\"`".contains($0) }
        return "${\(name)\(reference.operation)\(translated(argument))}"
    }

    private static func pieces(of text: String) -> [Piece] {
        var pieces: [Piece] = []
        var plain = ""
        var rest = text[...]
        while let character = rest.popFirst() {
            if character == "$", let reference = takeReference(from: &rest) {
                pieces += [.text(plain), .variable(reference)]
                plain = ""
            } else {
                if character == "$", rest.first == "$" { rest.removeFirst() }
                plain.append(character)
            }
        }
        return pieces + [.text(plain)]
    }

    /// Removes the variable that follows a `$`, if one does.
    private static func takeReference(from text: inout Substring) -> Reference? {
        let name = name(beginning: text.dropFirst(text.first == "{" ? 1 : 0))
        if name.isEmpty { return nil }
        guard text.first == "{" else {
            text.removeFirst(name.count)
            return Reference(name: name)
        }
        var depth = 0
        let end = text.indices.prefix(maxReferenceLength).first { index in
            if text[index] == "{" { depth += 1 } else if text[index] == "}" { depth -= 1 }
            return depth == 0
        }
        guard let end else { return nil }
        let inside = text[..<end].dropFirst(name.count + 1)
        let operation = inside.prefix(inside.first == ":" ? 2 : 1)
        guard "-+?".contains(operation.last ?? "-") else { return nil }
        text = text[end...].dropFirst()
        return Reference(name: name, operation: operation, argument: String(inside.dropFirst(operation.count)))
    }
}
