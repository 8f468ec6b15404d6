import Basics
import CommandKit
import ControlAPI
import Glibc
import HuntModel
import JSON
import Posix

/// Runs `hunt judge`, which checks recorded histories without starting a cluster.
struct HistoryFiles {
    static let keep = CommandOption(
        "keep",
        value: "PROMISE",
        "for `hunt judge`: the promise to check. The history file usually specifies a promise. "
            + "If it does not, the default is `register`, which checks that the reads and writes are linearizable"
    )
    private static let defaultPromise = "register"
    private static let example =
        #"{"calls": [{"kind": "write", "value": 1, "outcome": "acknowledged", "began": 0, "ended": 5}]}"#

    private struct Judged {
        let name: String
        let checker: any Checker
        let calls: Int
        let verdict: Verdict
    }

    private let invocation: Invocation
    private var promises: String { Checkers.named.map(\.name).joined(separator: ", ") }

    init(_ invocation: Invocation) {
        self.invocation = invocation
    }

    /// - Parameter concluded: called with the results, unless a file cannot be read.
    func judge(concluded: ([JUnitFile.Case]) -> Void) throws(Failure) {
        let paths = invocation.arguments.operands.dropFirst()
        if paths.isEmpty {
            throw .usage("`hunt judge` needs a file with a history, such as hunt/1.json", of: invocation.verb)
        }
        if let name = invocation.arguments[Self.keep],
            !(Checkers.ofValues + Checkers.ofLists).contains(where: { $0.name == name })
        {
            throw .usage("--keep takes one of \(promises), not \"\(name)\"", of: invocation.verb)
        }
        let results = try paths.map(judge).joined()
        concluded(results.map(Self.testCase))
        let broken = results.count { $0.verdict.breach != nil }
        let unknown = results.count { $0.verdict != .kept } - broken
        if invocation.wantsJSON {
            let conclusion: Conclusion = broken > 0 ? .broken : unknown > 0 ? .unknown : .notBroken
            try invocation.console.print(
                [
                    "broken": .bool(broken > 0), "verdict": .string(conclusion.rawValue),
                    "histories": .array(results.map(Self.json)),
                ] as JSONValue
            )
        } else {
            for result in results { try invocation.console.print(text(of: result)) }
        }
        let all = results.count == 1 ? "history" : "histories"
        if broken > 0 { throw Failure(.failed, "a promise is broken in \(broken) of \(results.count) \(all)") }
        if unknown > 0 { throw Failure(.unknown, "there is no verdict on \(unknown) of \(results.count) \(all)") }
    }

    // MARK: Reading

    /// Judges the history in a file, or that in each of its lines.
    private func judge(_ path: String) throws(Failure) -> [Judged] {
        let bytes: [UInt8]
        do throws(SystemCallError) {
            bytes = TextDecoder.decode(try File.read(path, limitInBytes: HistoryText.maxBytes))
        } catch {
            // Exit code 1 would say that a promise is broken.
            throw Failure(.usage, error.code == ENOENT ? "there is no file \(path)" : "cannot read a history: \(error)")
        }
        let text = HistoryText(bytes)
        let events = try reading(path, like: JepsenEvents.example) { () throws(DocumentError) in
            try JepsenEvents.history(in: text)
        }
        if let events { return [try judge(events, keeping: invocation.arguments[Self.keep], named: path, at: path)] }
        return try text.documents.map { line, bytes throws(Failure) in
            try judge(bytes, at: path + (line.map { ":\($0)" } ?? ""))
        }
    }

    private func reading<Value>(_ place: String, like example: String, _ read: () throws(DocumentError) -> Value)
        throws(Failure) -> Value
    {
        do {
            return try read()
        } catch {
            throw Failure(.configuration, "\(place): \(error)", advice: "A history looks like this: \(example)")
        }
    }

    private func judge(_ bytes: ArraySlice<UInt8>, at place: String) throws(Failure) -> Judged {
        let wantsLists = Checkers.ofLists.contains { $0.name == invocation.arguments[Self.keep] }
        let example = wantsLists ? JepsenEvents.example : Self.example
        let (name, promise, history) = try reading(place, like: example) { () throws(DocumentError) in
            let outer = try HistoryText.fields(of: bytes)
            let fields = try outer.optional("history", outer.object) ?? outer
            let stated = try fields.optional("keep", fields.string)
            let promise = invocation.arguments[Self.keep] ?? stated
            let writes = Checkers.ofValues.first { $0.name == promise }?.needs.writes ?? .replace
            return (try outer.optional("name", outer.string) ?? place, promise, try History(fields, writes: writes))
        }
        return try judge(history, keeping: promise, named: name, at: place)
    }

    /// Returns the checker of a promise. `read-committed` has one for lists, and another for registers.
    private func checker(of promise: String?, for history: History, at place: String) throws(Failure) -> any Checker {
        let fitting = history.holdsLists ? Checkers.ofLists : Checkers.ofValues
        if let checker = fitting.first(where: { $0.name == promise ?? Self.defaultPromise }) { return checker }
        let names = Checkers.named.filter { $0.needs.transactions == history.holdsLists }.map(\.name)
        let problem =
            history.holdsLists
            ? "a history of transactions needs an isolation level"
            : "`hunt judge` cannot check the promise \"\(promise ?? "")\""
                + (Checkers.ofLists.contains { $0.name == promise } ? " without transactions that append to lists" : "")
        throw Failure(
            .configuration,
            "\(place): \(problem)",
            advice: "Choose the promise with --keep, followed by one of \(names.joined(separator: ", "))"
        )
    }

    private func judge(_ history: History, keeping promise: String?, named name: String, at place: String)
        throws(Failure) -> Judged
    {
        let checker = try checker(of: promise, for: history, at: place)
        let observation = Observation(history)
        let (own, ofWrites) = (checker.verdict(on: observation), Checkers.afterHealing.verdict(on: observation))
        // A forbidden event ends a life before the nodes have settled, so its final reads prove nothing.
        let verdict =
            history.forbidden != nil
            ? Checkers.never.verdict(on: observation) : own.breach == nil && ofWrites != .kept ? ofWrites : own
        return Judged(name: name, checker: checker, calls: history.calls.count + history.after.count, verdict: verdict)
    }

    // MARK: Results

    private func text(of result: Judged) -> String {
        let (style, name) = (invocation.console.style, ReadableText.onOneLine(result.name))
        switch result.verdict {
        case .kept:
            return style(.good, "✓ ")
                + "\(name): \(result.checker.promise) (\(ReadableText.count(result.calls, "call")))"
        case .unknown(let reason):
            return style(.caution, "? ")
                + "\(name): the promise `\(result.checker.name)` was not checked: \(ReadableText.onOneLine(reason.plain))"
        case .broken(let breach):
            let lines = Self.lines(of: breach).map { "\n    " + ReadableText.onOneLine($0) }
            return style(.bad, "✗ ") + "\(name): \(ReadableText.onOneLine(breach.text.plain))" + lines.joined()
        }
    }

    /// Returns a line for each witness, with the times of the file.
    private static func lines(of breach: Breach) -> [String] {
        func period(of call: Call) -> String {
            [call.began, call.ended].map { String($0.attoseconds / 1_000_000_000_000) }.joined(separator: " to ")
        }
        if let sentences = breach.anomaly?.sentences.map(\.plain) {
            return zip(breach.witnesses, sentences).map { "\(period(of: $0)): \($1)" }
                + sentences.dropFirst(breach.witnesses.count)
        }
        return breach.witnesses.sorted(on: \.time.lowerBound).map { call in
            let values = [call.operation.expected, call.operation.value].compactMap(\.self).joined(separator: " → ")
            let request =
                call.operation.isTransaction
                ? call.stepList.text
                : [call.operation.name, call.key, values].filter { !$0.isEmpty }.joined(separator: " ")
            let found =
                call.answer.values.isEmpty
                ? (call.operation == .read ? "nothing" : nil) : ReadableText.few(call.answer.values)
            let answer = call.isAcknowledged ? found ?? call.outcome.rawValue : call.outcome.rawValue
            return "\(period(of: call)): \(request) at \(call.node): \(answer)"
        }
    }

    private static func testCase(_ result: Judged) -> JUnitFile.Case {
        switch result.verdict {
        case .kept: .init(name: result.name, result: .passed)
        case .unknown(let reason): .init(name: result.name, result: .error(reason.plain))
        case .broken(let breach):
            .init(name: result.name, result: .failure(breach.text.plain, lines: lines(of: breach)))
        }
    }

    private static func json(_ result: Judged) -> JSONValue {
        let (conclusion, text): (Conclusion, String?) =
            switch result.verdict {
            case .kept: (.notBroken, nil)
            case .unknown(let reason): (.unknown, reason.plain)
            case .broken(let breach): (.broken, breach.text.plain)
            }
        let breach = result.verdict.breach
        return [
            "name": .string(result.name), "verdict": .string(conclusion.rawValue),
            "promise": .string(breach?.promise ?? result.checker.name), "text": .optional(text, JSONValue.string),
            "witnesses": .array(breach?.witnesses.map { $0.json() } ?? []),
            "anomaly": breach?.anomaly?.json ?? .null,
        ]
    }
}
