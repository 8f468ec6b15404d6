/// What a program does with an address, as far as the name of its option or variable tells.
enum AddressUse {
    case listened, announced, unknown

    private static let listening = ["bind", "listen"]
    private static let announcing = ["advertis", "announc", "external"]

    /// A name with both kinds of word, such as Kafka's `advertised.listeners`, is about what is announced.
    init(name: some StringProtocol) {
        let name = name.lowercased()
        self =
            Self.announcing.contains(where: name.contains)
            ? .announced : Self.listening.contains(where: name.contains) ? .listened : .unknown
    }

    /// Decides whether the program listens on the addresses in one argument, or announces them.
    ///
    /// - Parameters:
    ///   - previous: the word before it, which may be its option.
    ///   - listeningOptions: further options that are known to set an address to listen on.
    init(of word: Substring, after previous: Substring, listeningOptions: [Substring]) {
        let (word, previous) = (word.drop(while: "\"'".contains), previous.drop(while: "\"'".contains))
        let isValue = !word.hasPrefix("-") && previous.hasPrefix("-") && !previous.contains { "= ".contains($0) }
        let hasName = word.hasPrefix("-") || word.contains("=")
        let names = [isValue ? previous : "", hasName ? word.prefix { $0 != "=" } : ""].map { $0.drop { $0 == "-" } }
        let uses = names.map { listeningOptions.contains($0) ? .listened : Self(name: $0) }
        let use = uses.first { $0 != .unknown } ?? .unknown
        // An argument such as `listen=A,advertise=B` mixes both uses, so we do not guess.
        self = use == .listened && Self(name: word) == .announced ? .unknown : use
    }
}
