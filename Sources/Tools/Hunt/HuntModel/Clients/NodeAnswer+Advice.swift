/// What an answer suggests about hunt.yaml. This chooses advice and how soon to give it, but never a verdict.
extension NodeAnswer {
    private static let signsOfStart = [
        "leader", "primary", "master", "election", "quorum", "cluster", "ready", "loading", "starting", "again",
        "later",
        "unavailable",
    ]
    private static let signsOfWrongRequest =
        [400, 401, 403, 404, 405, 415, 501].map { "http \($0)" } + [
            "exit code 126", "exit code 127", "command not found", "unknown command", "syntax", "usage:",
            "no module named", "cannot find module",
        ]
    private static let signsOfNoConnection = [
        "connect", "econn", "timed out", "timeout", "deadline exceeded", "no answer within", "unreachable",
        "no route to", "broken pipe",
    ]

    /// Whether a client or a node says that it could not reach a server, which tells nothing about the data.
    package var blamesConnection: Bool {
        let said = text.lowercased()
        return !isFromNode || Self.signsOfNoConnection.contains { said.contains($0) }
    }

    /// Whether the request or its expressions are plainly wrong, so that waiting cannot help.
    package var blamesRequest: Bool {
        if unmatchedKey == "each" || text.hasPrefix("cannot start") { return true }
        let said = text.lowercased()
        if Self.signsOfStart.contains(where: { said.contains($0) }) { return false }
        return unmatchedKey != nil || Self.signsOfWrongRequest.contains { said.contains($0) }
    }

    /// Returns a line for hunt.yaml that matches this answer, such as `no: [503]`; nil if the answer has neither fixed
    /// words nor a status, or if the line would take a failed connection for a statement about the data.
    ///
    /// - Parameter key: `no`, `missing` or `mismatch`.
    package func matchingLine(_ key: String) -> String? {
        if key != "no", blamesConnection { return nil }
        let words = text.split(separator: " ")
        let codeAt = text.hasPrefix("HTTP ") ? 1 : text.hasPrefix("exit code ") ? 2 : nil
        let code = codeAt.flatMap { words.dropFirst($0).first }.flatMap { Int($0.prefix(while: \.isNumber)) }
        // Other texts begin with our own words, up to a colon.
        let said =
            codeAt == 1
            ? words.dropFirst(2) : text.split(separator: ": ").dropFirst().last?.split(separator: " ")[...]
        // Signs would need care in an expression, and words with digits change.
        let plain = (said ?? []).map { $0.contains(where: \.isNumber) ? "0" : $0 }.joined(separator: " ")
        let phrases = plain.split { !$0.isLetter && $0 != " " }.map { $0.split(separator: " ").prefix(4) }
        let phrase = phrases.max { $0.count < $1.count }?.joined(separator: " ") ?? ""
        return phrase.isEmpty ? code.map { "\(key): [\($0)]" } : "\(key): '\(phrase)'"
    }
}
