/// Splits a text into characters, quotes and variables. Shells, Compose, Docker and cluster.yaml share this syntax, and
/// a ``Dialect`` lists the details in which they differ.
package struct ShellLexer: Sequence, IteratorProtocol {
    package struct Dialect: Sendable {
        /// Where `${NAME}` is a variable.
        enum Scope { case nowhere, everywhere, inSingleQuotes, outsideSingleQuotes }

        var variables = Scope.everywhere
        /// Whether `$NAME` is a variable too.
        var hasBareNames = true
        /// The text whose first two characters stand for one dollar sign.
        var dollarEscape: String?
        /// Whether quotes and backslashes have a meaning.
        var hasQuotes = true
        /// The characters that a backslash escapes between double quotes; nil for all.
        var escapesInQuotes: String? = "\"\\$"
        var hasComments = false
        /// Whether a placeholder such as `{{number - 1}}` is one token.
        var hasPlaceholders = false

        /// The words of a script (POSIX.1-2017, Shell Command Language, section 2.2).
        package static let shell = Dialect(variables: .nowhere, hasComments: true)
        /// Any text that some shell may expand, even between single quotes, as in `sh -c 'echo $A'`.
        package static let anyShell = Dialect(hasQuotes: false)
        /// A value in a compose file or an `env_file` (Compose Specification, "Interpolation").
        package static let compose = Dialect(dollarEscape: "$$", hasQuotes: false)
        /// A `command` that is one text. Compose replaces its variables before it reads the quotes.
        package static let composeCommand = Dialect(dollarEscape: "$$", escapesInQuotes: nil)
        /// The argument of an instruction such as ENV (Dockerfile reference, "Environment replacement").
        package static let dockerfile = Dialect(variables: .outsideSingleQuotes)
        /// A command in a Procfile. Foreman replaces variables before a shell reads the quotes.
        package static let foreman = Dialect()
        /// A value in cluster.yaml.
        static let cluster = Dialect(hasBareNames: false, dollarEscape: "$${", hasQuotes: false)
        /// The same for a reader that has to keep its placeholders whole.
        package static let draft = Dialect(
            hasBareNames: false,
            dollarEscape: "$${",
            hasQuotes: false,
            hasPlaceholders: true
        )
        /// A `command` in cluster.yaml that is one text.
        static let clusterCommand = Dialect(variables: .nowhere, hasPlaceholders: true)
        /// A script in cluster.yaml. The node's shell replaces the variables outside of single quotes.
        static let clusterScript = Dialect(
            variables: .inSingleQuotes,
            hasBareNames: false,
            dollarEscape: "$${",
            hasComments: true
        )
        /// The same script, with the variables that are left to the node's shell.
        static let nodeShell = Dialect(
            variables: .outsideSingleQuotes,
            hasBareNames: false,
            dollarEscape: "$${",
            hasComments: true
        )

        package func tokens(in text: Substring) -> ShellLexer { ShellLexer(dialect: self, rest: text) }
        package func tokens(in text: String) -> ShellLexer { tokens(in: text[...]) }

        /// Returns all variables, including those in the defaults of others.
        package func references(in text: String) -> [VariableReference] {
            tokens(in: text).compactMap(\.reference).flatMap {
                ($0.name.isEmpty ? [] : [$0]) + references(in: $0.argument)
            }
        }

        /// Splits a text at its unquoted blanks. Returns nil if a quote stays open.
        ///
        /// - Parameter spell: returns what a token adds to its word.
        package func words(in text: String, spell: (Token) -> String = \.text) -> [String]? {
            var lexer = tokens(in: text)
            var words: [String] = []
            var word: String?
            while let token = lexer.next() {
                if token.kind != .blank {
                    word = (word.take() ?? "") + spell(token)
                } else if let whole = word.take() {
                    words.append(whole)
                }
            }
            return lexer.quote == nil ? words + [word].compactMap(\.self) : nil
        }
    }

    package struct Token {
        package enum Kind: Equatable {
            case character, blank, escapedDollar, placeholder
            /// A quote or a backslash that is not part of the value.
            case quoting
            case variable(VariableReference)
            /// The dollar sign of a `${` without a closing brace.
            case unclosedVariable
        }

        package let kind: Kind
        package let source: Substring
        /// The quote that was open before this token.
        package let quote: Character?

        package var reference: VariableReference? { if case .variable(let found) = kind { found } else { nil } }
        /// The token without quoting and escapes. A variable stays as it is written.
        package var text: String { kind == .quoting ? "" : kind == .escapedDollar ? "$" : String(source) }
    }

    /// The maximum nesting of braces, as in `${A:-${B}}`, which prevents a stack overflow. The lexer reports a more
    /// deeply nested variable as unclosed.
    private static let maxBraceDepth = 64

    private let dialect: Dialect
    private var rest: Substring
    private var quote: Character?
    private var isEscaped = false
    private var isInComment = false
    private var isBetweenWords = true

    private init(dialect: Dialect, rest: Substring) {
        self.dialect = dialect
        self.rest = rest
    }

    package mutating func next() -> Token? {
        // A backslash before a line break only joins the lines. Before a word, it must not begin an empty one.
        let joinsLines = dialect.hasQuotes && quote != "'" && !isEscaped && !isInComment && rest.hasPrefix("\\\n")
        let start = rest
        let openQuote = quote
        guard let character = rest.popFirst() else { return nil }
        let wasEscaped = exchange(&isEscaped, with: false)
        let kind: Token.Kind
        if joinsLines {
            rest.removeFirst()
            kind = isBetweenWords ? .blank : .quoting
        } else if dialect.dollarEscape.map({ start.hasPrefix($0) }) == true {
            rest.removeFirst()
            kind = .escapedDollar
        } else if dialect.hasPlaceholders, start.hasPrefix("{{"), let end = start.firstRange(of: "}}") {
            rest = start[end.upperBound...]
            kind = .placeholder
        } else if character == "$", readsVariables(afterBackslash: wasEscaped) {
            kind = takeVariable()
        } else {
            kind = wasEscaped || !dialect.hasQuotes ? .character : read(character)
        }
        isBetweenWords = kind == .blank
        return Token(kind: kind, source: start[..<rest.startIndex], quote: openQuote)
    }

    private func readsVariables(afterBackslash: Bool) -> Bool {
        switch dialect.variables {
        case .nowhere: false
        case .everywhere: true
        case .inSingleQuotes: quote == "'"
        case .outsideSingleQuotes: quote != "'" && !afterBackslash
        }
    }

    private mutating func read(_ character: Character) -> Token.Kind {
        switch (character, quote) {
        case _ where isInComment: isInComment = !character.isNewline
        case ("#", nil): isInComment = dialect.hasComments && isBetweenWords
        case ("'", nil), ("\"", nil), ("'", "'"), ("\"", "\""):
            quote = quote == nil ? character : nil
            return .quoting
        case ("\\", nil), ("\\", "\""):
            isEscaped = rest.first.map { quote == nil || dialect.escapesInQuotes?.contains($0) != false } ?? false
            if isEscaped { return .quoting }
        default: break
        }
        return quote == nil && character.isASCII && character.isWhitespace ? .blank : .character
    }

    /// Reads the text after a dollar sign.
    private mutating func takeVariable() -> Token.Kind {
        guard rest.first == "{" else {
            let name = VariableReference.name(beginning: rest)
            guard dialect.hasBareNames, !name.isEmpty else { return .character }
            rest = rest[name.endIndex...]
            return .variable(VariableReference(name))
        }
        guard let end = closingBrace else { return .unclosedVariable }
        defer { rest = rest[end...].dropFirst() }
        return .variable(VariableReference(rest[..<end].dropFirst()))
    }

    /// The brace that closes a variable. A default may contain pairs of braces, as in `${A:-{}}`, or a single one, as
    /// in `${A:-{}`.
    private var closingBrace: Substring.Index? {
        var depth = 0
        for index in rest.indices {
            if rest[index] == "{" { depth += 1 } else if rest[index] == "}" { depth -= 1 }
            if depth == 0 { return index }
            if depth > Self.maxBraceDepth { return nil }
        }
        return rest.firstIndex(of: "}").flatMap { rest[..<$0].contains("${") ? nil : $0 }
    }
}

/// `$NAME`, or `${NAME:-argument}` with any operation.
package struct VariableReference: Equatable {
    /// Empty if the braces do not begin with a name, as in `${1}`.
    package let name: String
    /// Such as `:-` or `?`; empty for a plain variable.
    package let operation: String
    package let argument: String

    fileprivate init(_ inside: Substring) {
        name = String(Self.name(beginning: inside))
        let rest = inside.dropFirst(name.count)
        operation = String(rest.prefix(rest.first == ":" ? 2 : 1))
        argument = String(rest.dropFirst(operation.count))
    }

    /// False for a form that only a shell knows, such as `${NAME/a/b}`.
    package var isSupported: Bool { !name.isEmpty && "-+?".contains(operation.last ?? "-") }

    /// Applies the operation to the variable's value. Returns nil if the variable is unset and has no default.
    ///
    /// - Parameter expand: replaces the variables in the argument.
    package func value<Failure>(given found: String?, expand: (String) throws(Failure) -> String) throws(Failure)
        -> String?
    {
        let present = operation.hasPrefix(":") && found == "" ? nil : found
        switch operation.last {
        case "-" where present == nil: return try expand(argument)
        case "+": return present == nil ? "" : try expand(argument)
        default: return present
        }
    }

    fileprivate static func name(beginning text: Substring) -> Substring {
        text.prefix { text.first?.isNumber == false && ($0 == "_" || $0.isASCII && ($0.isLetter || $0.isNumber)) }
    }
}
