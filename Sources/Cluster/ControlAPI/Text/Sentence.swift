import Basics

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
    private enum Labelling {
        /// The sentence names no node.
        case unneeded
        /// The function writes the sentence with any labels.
        case possible(@Sendable (NodeLabels) -> String)
        /// The sentence has been written with labels already, usually by the daemon.
        case done(String)
    }

    /// The text in which each node is called `node-N`.
    package let plain: String
    private var labelling: Labelling

    /// Creates a sentence that names no node.
    package init(_ text: String) {
        plain = text
        labelling = .unneeded
    }

    /// Creates a sentence from a function that writes it with the given labels.
    ///
    /// The function must not call ``text(with:)`` on a sentence that came from the daemon. Such a sentence always
    /// returns its labelled text, which would then end up in ``plain``.
    package init(writing write: @escaping @Sendable (NodeLabels) -> String) {
        self.init(plain: write(NodeLabels()), writing: write)
    }

    init(plain: String, writing write: @escaping @Sendable (NodeLabels) -> String) {
        self.plain = plain
        labelling = .possible(write)
    }

    /// Returns one sentence that a function makes of the texts of several.
    fileprivate static func combining(_ parts: [Sentence], with combine: @escaping @Sendable ([String]) -> String)
        -> Sentence
    {
        let plain = combine(parts.map(\.plain))
        guard parts.contains(where: \.namesNodes) else { return Sentence(plain) }
        return Sentence(plain: plain) { labels in combine(parts.map { $0.text(with: labels) }) }
    }

    package var isEmpty: Bool { plain.isEmpty }

    /// Returns whether the sentence names a node, given as `node-3`, so that a caller need not add the name.
    package func mentions(_ node: String) -> Bool { plain[...].has(node) }

    /// Returns whether the sentence begins with a node, as the message of most events does.
    package func begins(withNode node: String) -> Bool { plain.hasPrefix(node) }

    private var namesNodes: Bool {
        if case .unneeded = labelling { false } else { true }
    }

    /// Returns the text for people.
    ///
    /// - Parameter labels: evaluated only if they are needed, because a command may have to read them from a file.
    package func text(with labels: @autoclosure () -> NodeLabels) -> String {
        switch labelling {
        case .unneeded: plain
        case .possible(let write): write(labels())
        case .done(let text): text
        }
    }

    /// Returns the sentence with a change to its whole text, such as an indentation or escaped control characters.
    package func transformed(by transform: @escaping @Sendable (String) -> String) -> Sentence {
        guard namesNodes else { return Sentence(transform(plain)) }
        return Sentence(plain: transform(plain)) { transform(text(with: $0)) }
    }

    /// The sentence with its line breaks and control characters escaped. A quotation of a program may contain them.
    package var onOneLine: Sentence { transformed(by: ReadableText.onOneLine) }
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

        /// Names one node, given as `node-3`.
        package mutating func appendInterpolation(node name: String) { parts.append(.node(name)) }
    }

    package init(stringLiteral text: String) {
        self.init(text)
    }

    package init(stringInterpolation: StringInterpolation) {
        self = stringInterpolation.parts.joined(separator: "")
    }

    /// Names one node, given as `node-3`.
    package static func node(_ name: String) -> Sentence {
        Sentence(plain: name) { $0.label(of: name) }
    }

    /// Names one node with its role, as in `node-3 (web)`. The labelled text has only the label, which implies the role.
    package static func node(_ name: String, role: String?) -> Sentence {
        guard let role else { return .node(name) }
        let plain = "\(name) (\(role))"
        return Sentence(plain: plain) { $0.role(of: name) == nil ? plain : $0.label(of: name) }
    }

    /// `a`, `a and b`, `a, b and c`.
    package static func list(_ items: [Sentence]) -> Sentence {
        combining(items, with: ReadableText.list)
    }

    /// `a, b, c, d, e and 7 more`: at most five items.
    package static func few(_ items: [Sentence]) -> Sentence {
        combining(items) { ReadableText.few($0) }
    }

    package static func + (first: Sentence, second: Sentence) -> Sentence { [first, second].joined(separator: "") }
    package static func += (first: inout Sentence, second: Sentence) { first = first + second }
}

extension [Sentence] {
    package func joined(separator: String) -> Sentence {
        .combining(self) { $0.joined(separator: separator) }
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
        // A reader takes a sentence without a labelled text for that of an older daemon, and searches it for names.
        guard text != plain || TextFallback.mayNameNodes(plain) else { return self }
        var result = self
        result.labelledText = text
        return result
    }

    /// The text for people, if it has been written already. Setting it to nil changes nothing.
    package var labelledText: String? {
        get {
            if case .done(let text) = labelling { text } else { nil }
        }
        set {
            if let newValue { labelling = .done(newValue) }
        }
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
    static let sentence = FieldFormat<String>.text.converted(read: TextFallback.sentence, write: { $0.plain })
}

extension FieldFormat<[Sentence]> {
    static let sentences = FieldFormat<[String]>.texts.converted(
        read: { $0.map(TextFallback.sentence) },
        write: { $0.map(\.plain) }
    )
}
