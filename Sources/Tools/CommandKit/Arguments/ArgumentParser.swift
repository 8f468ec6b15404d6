import ClusterConfig

/// Splits a command line into its verb, options and operands.
///
/// Global options may come before or after the verb, a verb's own options only after it. Values are written `--name=value`,
/// `--name value`, `-nVALUE` or `-n VALUE`, and letters may be joined. After `--` every word is an operand. So is a negative
/// number, which then gets an error about the number instead of "unknown option", and the command that a verb runs.
package struct ArgumentParser {
    /// The hyphen, and what typesetting turns it into: Unicode's hyphens, dashes and minus sign.
    private static let dashes: String = "-\u{2010}\u{2011}\u{2012}\u{2013}\u{2014}\u{2212}"

    private let verbs: [Verb]
    private var verb: Verb?
    private var arguments = ParsedArguments()

    private init(verbs: [Verb]) {
        self.verbs = verbs
    }

    /// Returns the verb, which is nil if none was typed, and its arguments.
    package static func parse(
        _ words: [String],
        verbs: [Verb]
    ) throws(Failure) -> (verb: Verb?, arguments: ParsedArguments) {
        var parser = ArgumentParser(verbs: verbs)
        var rest = words[...]
        while let word = rest.popFirst() {
            if word == "--" {
                for operand in rest { try parser.takeOperand(operand) }
                break
            }
            if parser.beginsCommand(word) {
                parser.arguments.operands += [word] + rest
                break
            }
            let plain = parser.plainSpelling(of: word)
            if let plain { parser.arguments.respelled.append(plain) }
            try parser.takeWord(plain ?? word, &rest)
        }
        return (parser.verb, parser.arguments)
    }

    /// Returns a known option with hyphens in place of its typographic dashes; nil for any other word.
    ///
    /// People copy commands from web pages. That of Gossip Glomers' challenge 6c has an en dash in `--nemesis`, and would
    /// test without partitions if the word were an operand.
    private func plainSpelling(of word: String) -> String? {
        let start = word.prefix(while: Self.dashes.contains)
        if start.allSatisfy(\.isASCII) { return nil }
        let rest = word[start.endIndex...]
        let name = rest.prefix { $0 != "=" }
        let hyphens = name.count == 1 ? "-" : "--"
        return known.contains { $0.isSpelled(hyphens + name) } ? hyphens + rest : nil
    }

    private mutating func takeWord(_ word: String, _ rest: inout ArraySlice<String>) throws(Failure) {
        if word.hasPrefix("--") {
            try takeLong(word.dropFirst(2), &rest)
        } else if word.hasPrefix("-"), word != "-", Double(word) == nil {
            try takeLetters(word.dropFirst(), &rest)
        } else {
            try takeOperand(word)
        }
    }

    private func beginsCommand(_ word: String) -> Bool {
        guard let verb, verb.takesCommand else { return false }
        guard verb.takesCountAndCommand else { return !arguments.operands.isEmpty }
        return Int(word) == nil && word.first.map(Self.dashes.contains) != true
    }

    private mutating func takeOperand(_ word: String) throws(Failure) {
        if verb == nil {
            verb = try Verb.named(word, among: verbs)
        } else {
            arguments.operands.append(word)
        }
    }

    private mutating func takeLong(_ text: Substring, _ rest: inout ArraySlice<String>) throws(Failure) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = String(parts.first ?? "")
        guard let option = known.first(where: { $0.name == name }) else { throw unknownOption("--\(name)") }
        let inline = parts.count == 2 ? String(parts[1]) : nil
        if option.value == nil, inline != nil { throw .usage("--\(name) takes no value", of: verb) }
        try take(option, "--\(name)", inline, &rest)
    }

    private mutating func takeLetters(_ letters: Substring, _ rest: inout ArraySlice<String>) throws(Failure) {
        var letters = letters
        while let letter = letters.popFirst() {
            guard let option = known.first(where: { $0.letter == letter }) else { throw unknownOption("-\(letter)") }
            let inline = option.value == nil || letters.isEmpty ? nil : String(letters)
            try take(option, "-\(letter)", inline, &rest)
            if inline != nil { return }
        }
    }

    private mutating func take(
        _ option: CommandOption,
        _ typed: String,
        _ inline: String?,
        _ rest: inout ArraySlice<String>
    ) throws(Failure) {
        guard let placeholder = option.value else { return arguments.set(option, to: typed) }
        guard let value = inline ?? rest.popFirst() else {
            throw .usage("\(typed) needs a value: \(placeholder)", of: verb)
        }
        // After `--file $UNSET --keep`, the option --keep would be taken for the path.
        if inline == nil, ["FILE", "DIR"].contains(placeholder), known.contains(where: { $0.isSpelled(value) }) {
            throw .usage("\(typed) needs a \(placeholder), but is followed by the option \(value)", of: verb)
        }
        arguments.set(option, to: value)
    }

    private var known: [CommandOption] { (verb?.options ?? []) + (verb?.formerOptions ?? []) + CommandOption.global }

    /// - Parameter typed: the option with its dashes.
    private func unknownOption(_ typed: String) -> Failure {
        if let hint = ForeignOption.hint(for: typed, after: verb) {
            return .usage("unknown option \(typed); \(hint)", of: verb)
        }
        if verb == nil, verbs.contains(where: { verb in verb.options.contains { $0.isSpelled(typed) } }) {
            return .usage("\(typed) must come after the command")
        }
        let nearest = typed.hasPrefix("--") ? NearestName.find(String(typed.dropFirst(2)), in: known.map(\.name)) : nil
        return .usage("unknown option \(typed)" + (nearest.map { "; did you mean --\($0)?" } ?? ""), of: verb)
    }
}

/// The options and operands of a verb.
package struct ParsedArguments: Equatable, Sendable {
    package var operands: [String] = []
    private var values: [String: [String]] = [:]
    /// An option that was given twice, with different values.
    package private(set) var contradicted: CommandOption?
    /// The options that were typed with a typographic dash, in their plain spelling.
    package fileprivate(set) var respelled: [String] = []

    package init() {}

    /// Stores an option; the last one wins.
    mutating func set(_ option: CommandOption, to value: String) {
        let earlier = self[option]
        values[option.name, default: []].append(value)
        if option.value != nil, let earlier, earlier != value { contradicted = option }
    }

    /// Whether there is no option besides these.
    package func hasOnly(_ options: [CommandOption]) -> Bool { values.keys.allSatisfy(options.map(\.name).contains) }

    package func has(_ option: CommandOption) -> Bool { values[option.name] != nil }

    /// The value of an option as it was typed; of an option without a value, its spelling, such as `-h`.
    package subscript(option: CommandOption) -> String? { values[option.name]?.last }

    /// Returns the values of an option that may be repeated, in their order.
    package func all(_ option: CommandOption) -> [String] { values[option.name] ?? [] }

    package func duration(_ option: CommandOption, of verb: Verb) throws(Failure) -> Duration? {
        guard let text = self[option] else { return nil }
        guard let duration = DurationFormat.parse(text) else {
            throw .usage("--\(option.name) takes a time such as 500ms, 30s or 2m, not \"\(text)\"", of: verb)
        }
        return duration
    }

    package func number(_ option: CommandOption, in range: ClosedRange<Int>, of verb: Verb) throws(Failure) -> Int? {
        guard let text = self[option] else { return nil }
        return try Self.number(text, in: range, what: "--\(option.name)", of: verb)
    }

    /// Returns `Int.max` for the word `all`.
    package func numberOrAll(_ option: CommandOption, of verb: Verb) throws(Failure) -> Int? {
        self[option] == "all" ? Int.max : try number(option, in: 0...Int.max, of: verb)
    }

    /// Returns a value such as `10%` as a fraction; 0 without the option.
    package func share(_ option: CommandOption, mayBeAll: Bool = false, of verb: Verb) throws(Failure) -> Double {
        guard let text = self[option] else { return 0 }
        guard let share = PercentageFormat.parse(text), mayBeAll || share < 1 else {
            let limit = mayBeAll ? "up to" : "below"
            throw .usage("--\(option.name) takes a share such as 10%, \(limit) 100%, not \"\(text)\"", of: verb)
        }
        return share
    }

    /// Returns one of the option's `choices`.
    package func choice<Value: RawRepresentable<String>>(_ option: CommandOption, of verb: Verb) throws(Failure)
        -> Value?
    {
        guard let text = self[option] else { return nil }
        guard let value = Value(rawValue: text) else {
            let choices = option.choices.joined(separator: ", ")
            throw .usage("--\(option.name) takes one of \(choices), not \"\(text)\"", of: verb)
        }
        return value
    }

    /// Returns the first operand as a number; nil if there is none.
    package func count(in range: ClosedRange<Int>, of verb: Verb) throws(Failure) -> Int? {
        guard let text = operands.first else { return nil }
        return try Self.number(text, in: range, what: verb.name, of: verb)
    }

    private static func number(
        _ text: String,
        in range: ClosedRange<Int>,
        what: String,
        of verb: Verb
    ) throws(Failure) -> Int {
        guard let number = Int(text), range.contains(number), !text.hasPrefix("+") else {
            let bounds =
                range.upperBound == .max
                ? "of at least \(range.lowerBound)" : "from \(range.lowerBound) to \(range.upperBound)"
            throw .usage("\(what) takes a whole number \(bounds), not \"\(text)\"", of: verb)
        }
        return number
    }
}
