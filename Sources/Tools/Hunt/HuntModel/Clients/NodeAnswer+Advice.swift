/// What an answer suggests about hunt.yaml. This chooses advice and how soon to give it, but never a verdict.
extension NodeAnswer {
    private static let signsOfStart = [
        "leader", "primary", "master", "election", "quorum", "cluster", "ready", "loading", "starting", "again",
        "later",
        "unavailable",
    ]
    private static let signsOfWrongRequest = [
        "command not found", "unknown command", "syntax", "usage:", "no module named", "cannot find module",
    ]
    private static let httpStatusesOfWrongRequest = [400, 401, 403, 404, 405, 415, 501]
    /// The exit codes with which a shell says that it could not run a program.
    private static let exitCodesOfWrongCommand = [126, 127]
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
        if unmatchedKey == "each" || isSpawnFailure { return true }
        let said = text.lowercased()
        if Self.signsOfStart.contains(where: { said.contains($0) }) { return false }
        return unmatchedKey != nil || hasStatusOfWrongRequest || Self.signsOfWrongRequest.contains { said.contains($0) }
    }

    private var hasStatusOfWrongRequest: Bool {
        if let raw, raw.isHTTP { return raw.status.map(Self.httpStatusesOfWrongRequest.contains) ?? false }
        if let exitCode = raw?.status ?? exitCodeOfClient, Self.exitCodesOfWrongCommand.contains(exitCode) {
            return true
        }
        // A command or a client that speaks HTTP can only tell the status in its own words.
        let said = text.lowercased()
        return Self.httpStatusesOfWrongRequest.contains { said.contains("http \($0)") }
    }

    /// Returns a line for hunt.yaml that matches this answer, such as `no: [503]`; nil if the answer has neither fixed
    /// words nor a status of its own, or if the line would take a failed connection for a statement about the data.
    ///
    /// - Parameters:
    ///   - key: `no`, `missing` or `mismatch`.
    ///   - successes: answers that the line must not match.
    package func matchingLine(_ key: String, unlike successes: [NodeAnswer] = []) -> String? {
        guard let raw, key == "no" || !blamesConnection else { return nil }
        let others = successes.compactMap(\.raw)
        // Signs would need care in an expression, and words with digits change. So each phrase is its own expression.
        let phrases = raw.text.split { !($0.isASCII && ($0.isLetter || $0.isNumber)) && $0 != " " }
            .flatMap { $0.split(separator: " ").split { $0.contains(where: \.isNumber) } }.map { $0.prefix(4) }
            // Prefer the last of several equally long phrases. In JSON, it is more likely to be a value than a key.
            .reversed().sorted(on: \.count, by: >).map { $0.joined(separator: " ") }
        let telling = phrases.first { phrase in
            raw.text[...].has(phrase) && !others.contains { $0.text[...].has(phrase) }
        }
        if let telling { return "\(key): '\(telling)'" }
        guard let status = raw.status else { return nil }
        let isSuccess = raw.isHTTP ? (200..<300).contains(status) : status == 0
        if isSuccess || others.contains(where: { $0.status == status }) { return nil }
        return "\(key): [\(status)]"
    }
}
