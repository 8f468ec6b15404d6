import ControlAPI

/// A crash, or a line in a log that reports a bug or that `never` in hunt.yaml forbids.
package struct ForbiddenEvent: Equatable, Sendable {
    package enum Kind: String, Sendable { case line, crash }

    package let kind: Kind
    package let node: String
    /// The time in the story; negative while the cluster starts. For a line, this is when the hunt read it.
    package let at: Duration
    /// The line, or the reason for the crash.
    package let text: Sentence
    /// What `alike` has found in the text, to tell findings apart.
    package let marks: [String]

    package init(_ kind: Kind, of node: String, at: Duration, text: Sentence, marks: [String] = []) {
        self.kind = kind
        self.node = node
        self.at = at
        self.text = text
        self.marks = marks
    }
}

/// Checks that no node has logged a forbidden line, or has crashed if that is forbidden.
///
/// Logs are too large for an observation, so `ForbiddenLineScanner` searches them and puts only its find into the history.
package struct NeverChecker: Checker {
    package let name = "never"
    package let promise: String

    package init(expressions: [String] = [], crashes: PassRule.Crashes = .allowed) {
        let quoted = expressions.map { "`\($0)`" }.joined(separator: " or ")
        let deeds =
            (crashes == .allowed ? [] : ["crashes"])
            + (expressions.isEmpty ? [] : ["logs a line that matches \(quoted)"])
        promise = "no node " + deeds.joined(separator: " or ")
    }

    package func verdict(on observation: Observation) -> Verdict {
        guard let event = observation.history.forbidden else {
            return observation.unreadLog.map {
                .unknown("\(node: $0) wrote its log faster than the hunt could read it")
            }
                ?? .kept
        }
        let deed = event.kind == .line ? "has logged" : "has crashed"
        let time = event.at < .zero && !observation.history.faults.isEmpty ? "before any fault, " : ""
        var breach = Breach(of: name, .safety, "\(time)\(node: event.node) \(deed): \(event.text)")
        breach.isUsersVerdict = true
        return .broken(breach)
    }
}
