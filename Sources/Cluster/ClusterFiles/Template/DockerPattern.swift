/// One pattern of a `.dockerignore`, with the meaning that it has in Docker's library moby/patternmatcher.
///
/// Matching does not backtrack. It takes O(pattern length × path length), however many wildcards the pattern has.
struct DockerPattern {
    private enum Step {
        case literal(Unicode.Scalar)
        /// `[a-z]`, `[^a-z]` or `?`.
        case oneOf([ClosedRange<Unicode.Scalar>], isNegated: Bool)
        /// `*`: any text without a slash.
        case partOfName
        /// `**`: nothing, or any text that ends with a slash. It may begin in the middle of a name.
        case folders
        /// `**` at the end of the pattern.
        case anything
    }

    private var steps: [Step] = []

    init(_ text: [Unicode.Scalar]) {
        var rest = text[...]
        while let scalar = rest.popFirst() {
            switch scalar {
            case "*" where rest.first == "*":
                rest.removeFirst()
                let hasSlash = rest.first == "/"
                if hasSlash { rest.removeFirst() }
                // Docker takes `**.log` for a plain suffix, unless another wildcard follows.
                let isSuffix = steps.isEmpty && !hasSlash && !rest.contains(where: "*?[]\\".unicodeScalars.contains)
                steps.append(rest.isEmpty || isSuffix ? .anything : .folders)
            case "*": steps.append(.partOfName)
            case "?": steps.append(.oneOf(["/"..."/"], isNegated: true))
            case "[": steps.append(Self.takeSet(from: &rest) ?? .literal(scalar))
            case "\\": steps.append(.literal(rest.popFirst() ?? scalar))
            default: steps.append(.literal(scalar))
            }
        }
    }

    /// Reads what follows a `[`. Returns nil, and takes nothing, if the bracket is not closed.
    private static func takeSet(from text: inout ArraySlice<Unicode.Scalar>) -> Step? {
        let isNegated = text.first == "^"
        var rest = text.dropFirst(isNegated ? 1 : 0)
        func next() -> Unicode.Scalar? {
            if rest.first == "\\" { rest.removeFirst() }
            return rest.popFirst()
        }
        var ranges: [ClosedRange<Unicode.Scalar>] = []
        while rest.first != "]" {
            guard let low = next() else { return nil }
            var high = low
            if rest.first == "-", rest.dropFirst().first != "]" {
                rest.removeFirst()
                high = next() ?? low
            }
            if low <= high { ranges.append(low...high) }
        }
        text = rest.dropFirst()
        return .oneOf(ranges, isNegated: isNegated)
    }

    func matchesPathOrParent(_ path: [Unicode.Scalar]) -> Bool {
        var ends = [0]
        for step in steps where !ends.isEmpty { Self.advance(&ends, by: step, in: path) }
        return ends.contains { $0 == path.count || path[$0] == "/" }
    }

    func mayMatchPath(beginningWith start: [Unicode.Scalar]) -> Bool {
        var ends = [0]
        for step in steps where !ends.isEmpty && ends.last != start.count { Self.advance(&ends, by: step, in: start) }
        return ends.last == start.count
    }

    /// - Parameter ends: the positions in the path at which the steps so far may have ended, in ascending order.
    private static func advance(_ ends: inout [Int], by step: Step, in path: [Unicode.Scalar]) {
        switch step {
        case .literal(let scalar):
            ends = ends.compactMap { $0 < path.count && path[$0] == scalar ? $0 + 1 : nil }
        case .oneOf(let ranges, let isNegated):
            ends = ends.filter { end in end < path.count && ranges.contains { $0.contains(path[end]) } != isNegated }
                .map { $0 + 1 }
        case .partOfName: extend(&ends, in: path) { isAfterEnd, previous in isAfterEnd && previous != "/" }
        case .folders: extend(&ends, in: path) { _, previous in previous == "/" }
        case .anything: extend(&ends, in: path) { _, _ in true }
        }
    }

    /// Adds to `ends` each later position at which a wildcard can stop matching.
    private static func extend(
        _ ends: inout [Int],
        in path: [Unicode.Scalar],
        where isReached: (_ isAfterEnd: Bool, _ previous: Unicode.Scalar) -> Bool
    ) {
        var old = ends[...]
        var new: [Int] = []
        for position in ends[0]...path.count {
            if old.first == position {
                new.append(old.removeFirst())
            } else if isReached(new.last == position - 1, path[position - 1]) {
                new.append(position)
            }
        }
        ends = new
    }
}
