import Basics
import ControlAPI
import Supervision

/// What users read about the exit of a program of their own.
extension LastExit.Explanation {
    /// Explains a crash with the error in the program's log.
    init(_ reason: CrashReason) {
        if let later = reason.laterLine {
            self.init("its last log line: \(later); an earlier error: \(reason.summary)", advice: nil)
        } else {
            self.init(Sentence(reason.summary), advice: reason.advice)
        }
    }

    /// Explains a kill by the supervisor; nil if the process was to exit anyway.
    ///
    /// - Parameters:
    ///   - activity: what the process was doing.
    ///   - listener: where it was listening instead of on its port.
    init?(_ reason: KillReason, activity: String?, listener: WrongListener?) {
        let advice: String
        switch reason {
        case .requested, .stopTimedOut: return nil
        case .startupTimedOut: advice = "If it needs longer to start, raise health.startup in cluster.yaml"
        case .silent: advice = "If the program can be busy for that long, raise health.timeout in cluster.yaml"
        }
        let parts = [reason.text, listener?.text ?? activity].compactMap(\.self)
        self.init(Sentence(parts.joined(separator: "; ")), advice: listener?.advice ?? advice)
    }

    /// Explains an exit with code 0 of a program that was never ready.
    static func finished(beforeServing port: Int) -> Self {
        Self(
            "ended by itself without listening on its port (PORT=\(port))",
            advice: "A node has to start a server and keep running in the foreground"
        )
    }

    /// Explains an exit with code 0 of a program that was ready.
    static func finished(under policy: RestartPolicy) -> Self {
        let cure =
            policy == .always
            ? ". If it is meant to end, set restart.policy to on-failure, so that it is restarted only after an error"
            : ""
        return Self("ended by itself, without an error", advice: "A node has to keep running in the foreground" + cure)
    }

    /// Adds the way to say that a role is meant to end.
    func suggestingJob(for role: String) -> Self {
        let otherwise = advice.map { ". Otherwise, " + $0.prefix(1).lowercased() + $0.dropFirst() } ?? ""
        return Self(
            summary,
            advice:
                "If it is meant to end, add `job: once` or `job: always` to the role \(role)\(otherwise)"
        )
    }

    /// The explanation for a program that starts a background process and then exits with code 0.
    static let wentIntoBackground = Self(
        "went into the background, where the supervisor cannot watch it",
        advice: "Start the program with the option that keeps it in the foreground"
    )

    /// Adds the supervisor's interference to an explanation, as a possible cause. Quotes the log's last line if `found`
    /// is nil.
    static func blaming(_ interference: Interference, besides found: Self?, log: [String]) -> Self {
        // Put the program's log line last. It has no quotation marks, so any text after it would look like part of it.
        let quotation: Sentence? = found == nil ? lastLine(of: log).map { "its last log line: \($0)" } : nil
        return Self(
            [found?.summary, Sentence(interference.text), quotation].compactMap(\.self).joined(separator: "; "),
            advice: [interference.advice, found?.advice].compactMap(\.self).joined(separator: beforeOtherAdvice)
        )
    }

    /// Adds the cure for an empty standard input, if a program that had one may have ended at its end.
    ///
    /// Nothing shows whether a program has read /dev/null, so the advice is conditional.
    static func allowingForEmptyInput(_ found: Self?, log: [String], status: ExitStatus) -> Self? {
        let cure =
            "If the program reads from its terminal, set `worker: {stdin: true}` in cluster.yaml. "
            + "You can then type its input with: supervisor attach"
        guard let summary: Sentence = found?.summary ?? lastLine(of: log).map({ "its last log line: \($0)" }) else {
            return nil
        }
        // A loop over the lines of the input ends without an error.
        if status.isSuccess {
            return Self(summary, advice: [found?.advice, cure].compactMap(\.self).joined(separator: ". "))
        }
        // Java's Scanner has no message for a missing number, and shows only in the trace.
        let isScanner =
            summary.plain.contains("NoSuchElementException") && log.contains { $0.contains("java.util.Scanner") }
        // Python has its EOFError for pickles and pipes, too, but then without the word EOF.
        let saysEOF = summary.plain.split { !$0.isLetter }.contains("EOF")
        let saysEnd = saysEOF || endOfInputSigns.contains(where: summary.plain.lowercased()[...].has)
        // A syntax error can mention EOF too, but it means the source file, not standard input.
        guard isScanner || saysEnd && !summary.plain.hasPrefix("SyntaxError") else {
            return found
        }
        return Self(summary, advice: [cure, found?.advice].compactMap(\.self).joined(separator: beforeOtherAdvice))
    }

    /// How programs word the end of their input, in lower case. Rust's error for parsing an empty line is one of these.
    private static let endOfInputSigns = [
        "end of input", "end of file", "end-of-file", "stdin", "standard input", "unexpectedeof", "kind: empty",
    ]

    private static func lastLine(of log: [String]) -> String? {
        // `go run` adds the exit code to its program's last words.
        log.last { !$0.allSatisfy(\.isWhitespace) && !$0.hasPrefix("exit status ") }
            .map { String(ColouredText($0).plain.prefix(maxQuoteLength)) }
    }

    private static let maxQuoteLength = 200
    private static let beforeOtherAdvice = ". If that does not help, here is another hint. "
}
