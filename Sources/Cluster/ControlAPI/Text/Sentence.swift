import Basics
import Supervision

/// Text for people that may name nodes.
///
/// JSON and files call each node `node-N`, but people see its label, such as `web`. A sentence keeps its nodes as
/// values, so it can be written either way:
///
///     let note: Sentence = "\(node: name) has crashed"
///     note.plain               // node-3 has crashed
///     note.text(with: labels)  // web has crashed
///
/// Only `\(node:)` and its relatives get labels. An ordinary interpolation is never changed, so a path such as
/// `node-3/node.log` or a line of a program's log stays correct.
package struct Sentence: Sendable {
    private enum Piece: Sendable {
        case part(SentencePart)
        /// Words that change as a whole with the labels, such as `node-1 to node-3`, which becomes a list of labels.
        case phrase(plain: String, write: @Sendable (NodeLabels) -> String)

        var plain: String {
            switch self {
            case .part(.text(let text)), .phrase(let text, _): text
            case .part(.node(let name)): name.text
            }
        }

        func text(with labels: NodeLabels) -> String {
            switch self {
            case .part(let part): part.text(with: labels)
            case .phrase(_, let write): write(labels)
            }
        }
    }

    /// The text in which each node is called `node-N`.
    package let plain: String
    /// The text for people, if it has been written already, usually by the daemon.
    package var labelledText: String?
    /// Empty if the sentence names no node.
    private let pieces: [Piece]

    /// Creates a sentence that names no node.
    package init(_ text: String) {
        plain = text
        pieces = []
    }

    package init(parts: [SentencePart]) {
        self.init(pieces: parts.map(Piece.part))
    }

    /// Creates a sentence from a function that writes it with the given labels.
    ///
    /// The function must not call ``text(with:)`` on a sentence that came from the daemon. Such a sentence always
    /// returns its labelled text, which would then end up in ``plain``.
    package init(writing write: @escaping @Sendable (NodeLabels) -> String) {
        self.init(plain: write(NodeLabels()), writing: write)
    }

    init(plain: String, writing write: @escaping @Sendable (NodeLabels) -> String) {
        self.init(pieces: [.phrase(plain: plain, write: write)])
    }

    private init(pieces: [Piece]) {
        plain = pieces.map { $0.plain }.joined()
        self.pieces = pieces
    }

    /// Creates one sentence from several, with nothing between them.
    fileprivate init(joining sentences: [Sentence]) {
        if sentences.contains(where: { $0.namesNodes }) {
            self.init(pieces: sentences.flatMap { $0.allPieces })
        } else {
            self.init(sentences.map { $0.plain }.joined())
        }
    }

    package var isEmpty: Bool { plain.isEmpty }

    private var namesNodes: Bool { labelledText != nil || !pieces.isEmpty }

    /// The pieces that stand for this sentence within a longer one.
    private var allPieces: [Piece] {
        if let labelledText { return [.phrase(plain: plain, write: { _ in labelledText })] }
        if !pieces.isEmpty { return pieces }
        return plain.isEmpty ? [] : [.part(.text(plain))]
    }

    /// The sentence as a list of texts and nodes, which can be sent to another process. Nil if the sentence contains a
    /// phrase that cannot be split in that way, such as a range of nodes.
    package var parts: [SentencePart]? {
        var parts: [SentencePart] = []
        for piece in allPieces {
            guard case .part(let part) = piece else { return nil }
            parts.append(part)
        }
        return parts
    }

    /// Returns the text for people.
    ///
    /// - Parameter labels: evaluated only if they are needed, because a command may have to read them from a file.
    package func text(with labels: @autoclosure () -> NodeLabels) -> String {
        if let labelledText { return labelledText }
        if pieces.isEmpty { return plain }
        let labels = labels()
        return pieces.map { $0.text(with: labels) }.joined()
    }

    /// Returns a copy in which each node is replaced by the result of `replacement`. The function is called for the
    /// nodes in the order in which they appear. Nodes inside a phrase, such as a range of nodes, are not replaced.
    package func replacingNodes(with replacement: (_ node: NodeName) -> Sentence) -> Sentence {
        guard namesNodes else { return self }
        let sentences = allPieces.map { piece in
            if case .part(.node(let name)) = piece { replacement(name) } else { Sentence(pieces: [piece]) }
        }
        return Sentence(joining: sentences)
    }

    /// Returns the sentence with a change to its whole text, such as an indentation.
    package func transformed(by transform: @escaping @Sendable (String) -> String) -> Sentence {
        guard namesNodes else { return Sentence(transform(plain)) }
        return Sentence(plain: transform(plain)) { transform(text(with: $0)) }
    }

    /// The sentence with its line breaks and control characters escaped. A quotation of a program may contain them.
    package var onOneLine: Sentence {
        guard namesNodes else { return Sentence(ReadableText.onOneLine(plain)) }
        let sentences = allPieces.map { piece in
            switch piece {
            case .part(.text(let text)): Sentence(ReadableText.onOneLine(text))
            case .part(.node(let name)): Sentence.node(name)
            case .phrase: Sentence(pieces: [piece]).transformed(by: ReadableText.onOneLine)
            }
        }
        return Sentence(joining: sentences)
    }
}

// MARK: Writing a sentence

extension Sentence: ExpressibleByStringInterpolation {
    package struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var parts: [Sentence] = []

        package init(literalCapacity: Int, interpolationCount: Int) {}

        package mutating func appendLiteral(_ text: String) { parts.append(Sentence(text)) }
        package mutating func appendInterpolation(_ value: some Any) { parts.append(Sentence("\(value)" as String)) }
        package mutating func appendInterpolation(_ sentence: Sentence) { parts.append(sentence) }
        package mutating func appendInterpolation(_ error: APIError) { parts.append(error.message) }

        /// Names one node.
        package mutating func appendInterpolation(node name: NodeName) { parts.append(.node(name)) }

        package mutating func appendInterpolation(node text: String) { parts.append(.node(text)) }
    }

    package init(stringLiteral text: String) {
        self.init(text)
    }

    package init(stringInterpolation: StringInterpolation) {
        self.init(joining: stringInterpolation.parts)
    }

    /// Names one node.
    package static func node(_ name: NodeName) -> Sentence {
        Sentence(parts: [.node(name)])
    }

    /// Names a node of a history, or an end of a message. Such a text need not be the name of one of our nodes.
    package static func node(_ text: String) -> Sentence { NodeName(text: text).map(node) ?? Sentence(text) }

    /// Returns the possessive form of a node's name, such as `node-3's`.
    package static func possessive(of name: NodeName) -> Sentence {
        Sentence { "\($0.label(of: name))'s" }
    }

    /// Names one node with its role, as in `node-3 (web)`. The labelled text has only the label, which implies the role.
    package static func node(_ name: NodeName, role: String?) -> Sentence {
        guard let role else { return .node(name) }
        let plain = "\(name) (\(role))"
        return Sentence(plain: plain) { $0.role(of: name) == nil ? plain : $0.label(of: name) }
    }

    /// `a`, `a and b`, `a, b and c`.
    package static func list(_ items: [Sentence]) -> Sentence {
        guard let last = items.last, items.count > 1 else { return items.first ?? "" }
        return "\(Array(items.dropLast()).joined(separator: ", ")) and \(last)"
    }

    /// `a, b, c, d, e and 7 more`: at most five items.
    package static func few(_ items: [Sentence]) -> Sentence {
        let shown = Array(items.prefix(ReadableText.maxListedItems))
        let rest = items.count - shown.count
        return list(rest == 0 ? shown : shown + ["\(rest) more"])
    }

    package static func + (first: Sentence, second: Sentence) -> Sentence { Sentence(joining: [first, second]) }
    package static func += (first: inout Sentence, second: Sentence) { first = first + second }
}

extension [Sentence] {
    package func joined(separator: String) -> Sentence {
        Sentence(joining: Array(flatMap { [Sentence(separator), $0] }.dropFirst()))
    }
}

extension DefaultStringInterpolation {
    /// Makes the compiler warn if a sentence is interpolated into a `String`, which would lose its labels.
    @available(*, deprecated, message: "write a Sentence instead of a String, or use `plain` or `text(with:)`")
    package mutating func appendInterpolation(_ sentence: Sentence) { appendLiteral(sentence.plain) }
}

/// Two sentences are equal if their plain texts are.
extension Sentence: Hashable {
    package static func == (first: Sentence, second: Sentence) -> Bool { first.plain == second.plain }
    package func hash(into hasher: inout Hasher) { hasher.combine(plain) }
}

// MARK: Sentences in JSON
//
// A field such as `message` has the plain text. In a cluster with roles, the daemon adds `labelled_message`.

extension Sentence {
    /// Returns the sentence with its ``labelledText``, ready to be sent or stored.
    package func labelled(with labels: NodeLabels) -> Sentence {
        guard !labels.isEmpty else { return self }
        let text = text(with: labels)
        guard text != plain else { return self }
        var result = self
        result.labelledText = text
        return result
    }
}

extension Sentence? {
    package var labelledText: String? {
        get { self?.labelledText }
        set { self?.labelledText = newValue }
    }
}

extension [Sentence] {
    package func labelled(with labels: NodeLabels) -> [Sentence] { map { $0.labelled(with: labels) } }

    /// The text for people of each sentence; nil if none of them has a ``Sentence/labelledText``.
    package var labelledTexts: [String]? {
        get { contains { $0.labelledText != nil } ? map { $0.labelledText ?? $0.plain } : nil }
        set {
            for (index, text) in zip(indices, newValue ?? []) { self[index].labelledText = text }
        }
    }
}

extension FieldFormat<Sentence> {
    /// The plain text of a sentence. Declare its ``Sentence/labelledText`` in a later line.
    static let sentence = FieldFormat<String>.text.converted(read: { Sentence($0) }, write: { $0.plain })
}

extension FieldFormat<[Sentence]> {
    static let sentences = FieldFormat<[String]>.texts.converted(
        read: { $0.map { Sentence($0) } },
        write: { $0.map(\.plain) }
    )
}
