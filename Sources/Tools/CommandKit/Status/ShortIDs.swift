import Basics

/// Shortens the ids of nodes for a table: `12D3KooW…q7NbXc`.
///
/// Syncthing abbreviates an id to its beginning and libp2p to its end, so both are kept. The beginning grows until no two
/// different ids look alike.
struct ShortIDs {
    private static let minHeadLength = 8
    private static let tailLength = 6

    private var headLength = Self.minHeadLength

    init(_ ids: [String]) {
        let distinct = Set(ids.map(ReadableText.onOneLine))
        while Set(distinct.map(cut)).count < distinct.count { headLength += 1 }
    }

    func short(_ id: String) -> String { cut(ReadableText.onOneLine(id)) }

    private func cut(_ id: String) -> String {
        // Leaving out one or two characters would not be worth the ellipsis.
        id.count <= headLength + Self.tailLength + 2 ? id : "\(id.prefix(headLength))…\(id.suffix(Self.tailLength))"
    }
}
