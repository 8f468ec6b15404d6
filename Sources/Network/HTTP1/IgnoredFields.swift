/// Tells a client which parts of its request the server has ignored, because it does not know them. A request from a newer
/// client then still works, and a person who has mistyped a name can find out.
extension HTTPFields {
    /// Adds the field `Ignored-Fields` with these names, unless there are none.
    package mutating func add(ignored names: [String]) {
        if names.isEmpty { return }
        // The names come from the client, and may have any length and any characters.
        let listed = names.prefix(Self.maxIgnoredNames).map { name in
            let safe = name.utf8.prefix(Self.maxIgnoredNameBytes).map { $0.isListable ? $0 : UInt8(ascii: "?") }
            return String(decoding: safe, as: UTF8.self)
        }
        add("Ignored-Fields", listed.joined(separator: ", "))
    }

    private static let maxIgnoredNames = 16
    private static let maxIgnoredNameBytes = 64
}

extension HTTPRequestHead {
    /// Returns the names in the query that are not among the known ones, each once.
    package func queryNames(besides known: [String]) -> [String] {
        var seen = Set(known + [""])
        return (queryItems ?? []).map(\.name).filter { seen.insert($0).inserted }
    }
}

extension UInt8 {
    /// Whether this is a visible ASCII character other than a comma.
    fileprivate var isListable: Bool { (0x21...0x7E).contains(self) && self != UInt8(ascii: ",") }
}
