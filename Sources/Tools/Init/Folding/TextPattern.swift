import Basics
import ClusterConfig

/// Finds one text with placeholders that gives each service of a family its own text.
///
///     node1   --id 0 --peers node2:80,node3:80
///     node2   --id 1 --peers node1:80,node3:80      --id {{index - 1}} --peers {{list.node_others}}
///     node3   --id 2 --peers node1:80,node2:80
struct TextPattern {
    /// Stands between the words of a command, so that a list may span several.
    static let wordBreak: Character = "\u{10FFFD}"
    private static let separators = ",; |+\n\(wordBreak)"
    /// Limits for the search for peer lists: how many numbers one list item may contain, and how many of a text's
    /// numbers are tried as the start of a list.
    private static let maxNumbers = (item: 16, text: 2000)

    let role: String
    /// The names, addresses and ports that identify each service, including the seed.
    let identities: [Set<String>]
    /// 1 if the first service stays a role of its own, otherwise 0.
    let seedCount: Int
    var lists: [(name: String, list: NodeList)]

    /// Returns one template that expands to each node's text, or nil if the texts differ in more than numbers and
    /// peer lists. A role outside the family, such as a gateway, passes a single text; only lists of the whole family
    /// become placeholders there.
    mutating func pattern(of texts: [String]) -> String? {
        let parts = texts.map(NumberedText.init)
        guard let found = firstList(in: parts) else { return NumberedText.pattern(of: parts) }
        guard let before = NumberedText.pattern(of: found.before.map(NumberedText.init)) else { return nil }
        let placeholder = "{{list.\(addList(found.list))}}"
        return pattern(of: found.after).map { before + found.seed + placeholder + $0 }
    }

    private mutating func addList(_ list: NodeList) -> String {
        if let known = lists.first(where: { $0.list == list }) { return known.name }
        let stem = "\(role.prefix(20).replacing("-", with: "_"))_\(list.members.rawValue)"
        let count = lists.count { $0.name.hasPrefix(stem) }
        let name = stem + (count == 0 ? "" : "_\(count + 1)")
        lists.append((name, list))
        return name
    }

    /// A possible list in the text of the last node.
    private struct Candidate {
        let members: NodeList.Members
        /// The index of its first item: 0 for the seed, or 1.
        let firstIndex: Int
        /// The position of its first number among those of the text.
        let start: Int
        /// How many numbers each item has.
        let width: Int
    }

    private struct Match {
        var list = NodeList()
        /// The item of the seed, which is not in the role's list.
        var seed = ""
        /// The rest of each node's text.
        var before: [String] = []
        var after: [String] = []
    }

    /// Returns the indices in the list of the node with an index.
    private func indices(of candidate: Candidate, for own: Int) -> [Int] {
        (candidate.firstIndex...identities.count - seedCount).filter {
            candidate.members == .all || $0 < own || candidate.members == .others && $0 > own
        }
    }

    private func firstList(in texts: [NumberedText]) -> Match? {
        let kinds: [NodeList.Members] = texts.count == 1 ? [.all] : [.all, .others, .earlier]
        for start in texts[texts.count - 1].numbers.indices.prefix(Self.maxNumbers.text) {
            for firstIndex in 1 - seedCount...1 {
                for members in kinds {
                    for width in 1...Self.maxNumbers.item {
                        let candidate = Candidate(members: members, firstIndex: firstIndex, start: start, width: width)
                        if let match = match(candidate, in: texts) { return match }
                    }
                }
            }
        }
        return nil
    }

    private func match(_ candidate: Candidate, in texts: [NumberedText]) -> Match? {
        let last = texts[texts.count - 1]
        let count = indices(of: candidate, for: texts.count).count
        let (start, width) = (candidate.start, candidate.width)
        guard count > 1, start + count * width <= last.numbers.count else { return nil }
        // The text between two items has the end of one, the separator, and the beginning of the next.
        let between = last.literals[start + width]
        for separator in between.split(whereSeparator: { !Self.separators.contains($0) }) {
            let items = (0..<count).map { position in
                last.slice(
                    start + position * width..<start + (position + 1) * width,
                    head: String(between[separator.endIndex...]),
                    tail: String(between[..<separator.startIndex])
                )
            }
            guard let item = NumberedText.Series(items, from: candidate.firstIndex), item.varies else { return nil }
            if let match = match(candidate, of: item, joinedBy: String(separator), in: texts) { return match }
        }
        return nil
    }

    private func match(
        _ candidate: Candidate,
        of item: NumberedText.Series,
        joinedBy separator: String,
        in texts: [NumberedText]
    ) -> Match? {
        // A text such as `1,2,3`, which all nodes have, need not be about the nodes.
        guard candidate.members != .all || indices(of: candidate, for: 0).allSatisfy({ names(item[$0], index: $0) })
        else { return nil }
        let lead = texts[texts.count - 1].literals[candidate.start].dropLast(item.head.count)
        var match = Match()
        for (index, text) in zip(1..., texts) {
            let before = text.text(beforeLiteral: candidate.start) + lead
            let list = indices(of: candidate, for: index).map { item[$0] }.joined(separator: separator)
            guard let after = text.text[...].behind(before + list) else { return nil }
            match.before.append(before)
            match.after.append(String(after))
        }
        guard Set(match.after.map { $0.prefix { !$0.isNumber } }).count == 1 else { return nil }
        // If the first node has the same items as the last, they are a fixed text, and not the earlier nodes.
        let ofLast = indices(of: candidate, for: texts.count).map { item[$0] }.joined(separator: separator)
        if candidate.members != .all, texts[0].text.hasPrefix(match.before[0] + ofLast) { return nil }
        // If the peers are separate arguments of the command, the draft needs a list without `join`. Such a list
        // expands to separate arguments only if its placeholder is a whole argument, so reject a match inside a word.
        let isOfWords = separator == String(Self.wordBreak)
        if isOfWords, lead.last != Self.wordBreak || match.after[0].first ?? Self.wordBreak != Self.wordBreak {
            return nil
        }
        if item.pattern.contains(Self.wordBreak) || !isOfWords && separator.contains(Self.wordBreak) { return nil }
        // The first node has no earlier ones, and no separator may follow its seed.
        let separatorLeads = candidate.firstIndex == 0 && candidate.members == .earlier && !isOfWords
        match.list.members = candidate.members
        match.list.role = role
        match.list.each = (separatorLeads ? separator : "") + item.pattern
        match.list.separator = isOfWords ? nil : separatorLeads ? "" : separator
        if candidate.firstIndex == 0 { match.seed = item[0] + (separatorLeads ? "" : separator) }
        return match
    }

    /// Whether an item of a list contains a name, an address or a port of its service.
    private func names(_ item: String, index: Int) -> Bool {
        let words = item.lowercased().split { !$0.isLetter && !$0.isNumber && !"-_.".contains($0) }
        return (words + words.map { $0.prefix { $0 != "." } }).contains {
            identities[index + seedCount - 1].contains(String($0))
        }
    }
}
