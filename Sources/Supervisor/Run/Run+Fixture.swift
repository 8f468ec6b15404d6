import Basics
import CommandKit
import ControlAPI
import JSON
import Posix
import WireCalls

/// Holds a cluster for pytest's fixture, which is in Packaging/mesh_supervisor.
///
/// Each line of standard input is a request, and gets a line of standard output. The cluster ends with the input, which
/// the kernel closes even if Python is killed.
///
/// | `ask` | with | the answer has |
/// |---|---|---|
/// | none; the cluster has formed | | `variables`, and `intercepts`: whether the test's calls need translating |
/// | `intercept` | `at`: who answers the test's calls, or null | `at`, its `socket`, and the `filter` to install |
/// | `refusal` | `because`: why there is no filter | `text`, or null if the test may run all the same |
/// | `review` | `name` and `failed` of the test | `text`, `crashed` and `fails` |
/// | `finish` | the same | the same, after the nodes have stopped |
///
/// A request that fails is answered with `error`.
extension Run {
    static let fixture = CommandOption(
        "fixture",
        value: "PID",
        "used by the pytest plugin: provide the cluster to this pytest process instead of running a command"
    )

    func serveFixture() throws(Failure) -> GuardedCommand.Outcome {
        let status = try form()
        CurrentProcess.ignoreBrokenPipes()
        let copy = network.testedCopy(status)
        var values = JSONObject()
        for (name, value) in try variables(status) { values[name] = .string(value) }
        reply(["variables": .object(values), "intercepts": .bool(copy != nil)])
        var input = InputLines(of: try reporting(FileDescriptor.standardInput()))
        while true {
            if !input.hasLine {
                let ready = try reporting(
                    Readable.which(of: [input.rawValue, interruption.rawValue], until: .distantFuture)
                )
                if ready.contains(interruption.rawValue) { throw .interrupted }
            }
            guard let line = try input.nextLine() else { return GuardedCommand.Outcome(code: 0) }
            do {
                reply(try answer((try? JSONValue(parsing: line)) ?? nil, copy))
            } catch {
                reply(["error": .string(invocation.console.secrets.masked(error.message.plain))])
            }
        }
    }

    private func answer(_ request: JSONValue?, _ copy: TestedCopy?) throws(Failure) -> JSONValue {
        switch (request?["ask"]?.string, copy) {
        case ("intercept", let copy?):
            let name = try reporting(network.offer(copy, at: request?["at"]?.string))
            let filter = InterceptedCalls.filter(for: TestCalls.kinds).map(JSONValue.integer)
            return ["at": .string(name), "socket": .string(TestCalls.service(at: name)), "filter": .array(filter)]
        case ("refusal", _):
            let refusal = network.refusal(because: request?["because"]?.string ?? "")
            return ["text": .optional(refusal?.text.plain, JSONValue.string)]
        case (let ask?, _) where ask == "review" || ask == "finish":
            let (hasFailed, name) = (request?["failed"]?.bool == true, request?["name"]?.string)
            let findings =
                ask == "finish"
                ? review.finish(hasFailed: hasFailed, name: name) : review.look(hasFailed: hasFailed, name: name)
            let problems = findings.crashes + findings.doubts.map(\.text.plain)
            let lines = findings.logs + network.takeRemarks(hasFailed: hasFailed) + findings.notes + problems
            let text = (lines + [findings.evidence].compactMap(\.self)).joined(separator: "\n")
            return [
                "text": .string(ReadableText.harmless(invocation.console.secrets.masked(text))),
                "crashed": .bool(!findings.crashes.isEmpty),
                "fails": .bool(findings.result != .passed),
            ]
        default: throw Failure(.usage, "the request is not understood; install the wheel of this version")
        }
    }

    private func reply(_ document: JSONValue) {
        // If Python has gone, the input ends next.
        try? invocation.console.write(document.bytes() + [UInt8(ascii: "\n")])
    }
}
