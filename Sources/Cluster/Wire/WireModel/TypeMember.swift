import JSON

/// Finds the type of a JSON message, in whichever member the program keeps it.
///
/// A string in `type` always wins. Otherwise the member whose name ranks highest does, so the order of the members does not
/// matter unless two rank alike. Names are compared without case and punctuation: `msg_type` is `MsgType`.
enum TypeMember {
    private enum Rank: Comparable {
        case none
        /// `body`, `header`: an object that may hold the type.
        case envelope
        /// `packet_type`, but also `node_type`.
        case suffixed
        /// `op`, `cmd`: often the type, but also the payload of a replicated log.
        case operation
        /// `kind`, `method`.
        case synonym
        /// `msg_type`, `@type`.
        case type
    }

    /// A longer value is data, and not the name of a type.
    private static let maxTypeBytes = 64

    /// Returns nil if the text has no type. The text may be cut off.
    static func find(in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        find(among: JSONPeek.Members(of: text), isNested: false)
    }

    private static func find(among members: JSONPeek.Members, isNested: Bool) -> UnsafeRawBufferPointer? {
        var members = members
        var best: (rank: Rank, type: UnsafeRawBufferPointer?) = (.none, nil)
        var variant: UnsafeRawBufferPointer?
        var count = 0
        while let name = members.next() {
            if equal(name, "type"), let type = members.string { return type }
            count += 1
            if count == 1, !isNested, isVariant(name, members) { variant = name }
            let rank = rank(of: name)
            guard rank > best.rank else { continue }
            if rank == .envelope {
                if !isNested, let type = find(among: members.inner, isNested: true) { best = (rank, type) }
            } else if let type = members.string ?? (rank != .operation ? members.value.flatMap(code) : nil),
                isName(type)
            {
                best = (rank, type)
            }
        }
        return best.type ?? (count == 1 ? variant : nil)
    }

    /// Returns whether a member looks like `"RequestVote":{…}`, which is how Rust's serde encodes an enum.
    private static func isVariant(_ name: UnsafeRawBufferPointer, _ member: JSONPeek.Members) -> Bool {
        guard let first = name.first, (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(first) else { return false }
        var inner = member.inner
        return isName(name) && inner.next() != nil
    }

    /// Returns the value if it is a number of up to three digits. Go and C send enums that way; longer numbers are usually data.
    private static func code(_ value: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        let digits = value.prefix { $0 > UInt8(ascii: " ") }
        let isCode = digits.count <= 3 && digits.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
        return isCode ? UnsafeRawBufferPointer(rebasing: digits) : nil
    }

    private static func isName(_ text: UnsafeRawBufferPointer) -> Bool {
        (1...maxTypeBytes).contains(text.count) && text.allSatisfy { $0 > UInt8(ascii: " ") }
    }

    private static func equal(_ name: UnsafeRawBufferPointer, _ word: StaticString) -> Bool {
        name.elementsEqual(UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount))
    }

    // MARK: Names

    private static let ranks: [(letters: UInt64, rank: Rank)] = [
        (Rank.type, ["type", "typ", "mtype", "msgtype", "messagetype"]),
        (.synonym, ["kind", "msgkind", "messagekind", "method", "rpc"]),
        (.envelope, ["body", "header", "message", "msg", "payload"]),
        (.operation, ["action", "cmd", "command", "event", "op", "opcode", "operation", "t", "tag", "verb"]),
    ].flatMap { rank, names in names.map { (letters(of: $0.utf8), rank) } }
    private static let suffix = letters(of: "type".utf8)
    private static let bitsPerLetter: UInt64 = 5

    private static func rank(of name: UnsafeRawBufferPointer) -> Rank {
        let letters = letters(of: name)
        if let known = ranks.first(where: { $0.letters == letters }) { return known.rank }
        return letters % (1 << (4 * bitsPerLetter)) == suffix ? .suffixed : .none
    }

    /// Packs the last twelve letters of a name into a number, so that ranking it allocates nothing. All digits count as one
    /// further letter.
    private static func letters(of name: some Sequence<UInt8>) -> UInt64 {
        name.reduce(0) { packed, byte in
            switch byte | 0x20 {
            case UInt8(ascii: "a")...UInt8(ascii: "z"): packed << bitsPerLetter | UInt64(byte & 0x1F)
            case UInt8(ascii: "0")...UInt8(ascii: "9"): packed << bitsPerLetter | 0x1F
            default: packed
            }
        }
    }
}
