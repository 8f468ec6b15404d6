import ClusterConfig
import ClusterFiles
import ControlAPI
import HuntModel
import Posix
import TestSupport
import Testing
import WireCalls

@testable import Workload

func huntPlan(_ text: String) throws(ConfigErrors) -> HuntPlan {
    try HuntPlan.parse(Array(text.utf8), file: "hunt.yaml", for: ClusterPlan())
}

struct HuntPlanTests {
    @Test func readsEveryKey() throws {
        let plan = try huntPlan(
            #"""
            write: {http: PUT /kv/{key}:{value}, body: {value}}
            read:  {http: GET /kv/, each: '"(\w+)":'}
            keep: [./judge, x]
            settle: 1s
            life: 2s
            faults: [cut]
            one_sender: [{type: APPEND, per: term}]
            """#
        )
        #expect(plan.keep.needs.command == ["./judge", "x"])
        #expect(plan.keys == 3 && plan.faults == [.cut])
        #expect([plan.settle, plan.life] == [.seconds(1), .seconds(2)])
        #expect(plan.furtherCheckers.map(\.promise) == ["only one node sends APPEND for each term"])
        #expect(plan.places["read"] == "hunt.yaml:2")
        #expect(
            (plan.dialect as? DescribedDialect)?.read?.rules.answer(
                toStatus: 200,
                body: AnswerText(#"{"v1":"a","v2":"b"}"#.utf8)
            ).values == [
                "v1", "v2",
            ]
        )
    }

    @Test(arguments: [
        ("keep: serializable", "needs a program for transactions"),
        ("{client: [a], write: {http: GET /}}", "`write` cannot be combined with `client`"),
        ("client: [a, '{value}']", "`client` cannot contain {value}"),
        ("client: {command: [a, '{prot}']}", "`client.command` has the unknown placeholder {prot}"),
        ("client: {processes: 2}", "`client` lacks a command"),
        ("client: {command: [a], cas: true}", "only checked with `keep: register`"),
        ("{client: {command: [a], processes: 1}, keep: serializable}", "no transactions would overlap"),
        ("{client: [a], keep: serializable, volume: 0}", "transactions come in bursts"),
        ("write: {line: a, headers: {A: b}}", "works only with `http`"),
        ("write: {http: GET /, headers: {'A b': c}}", "is not a valid header name"),
        ("write: {http: GET /, headers: {Content-Length: 1}}", "is set automatically from the body"),
        (#"write: {http: GET /, headers: {A: "b\nC: d"}}"#, "has a line break"),
    ])
    func aWrongClientOrHeaderIsExplained(_ text: String, _ problem: String) {
        let errors = #expect(throws: ConfigErrors.self) { try huntPlan(text) }
        #expect(errors.map { "\($0)" }?.contains(problem) == true)
    }

    @Test(arguments: [
        (MaelstromPlan.Workload.broadcast, "\nthe test value v5 is sent as the number 5"), (.gCounter, ""),
        (.echo, ""), (.uniqueIDs, ""),
        (
            .transactions,
            "\neach write in this report stands for a whole transaction. For example, `write v5` is a transaction that writes numbers from 50 to 53"
        ),
    ])
    func legendFitsTheWorkload(workload: MaelstromPlan.Workload, ending: String) {
        var cluster = ClusterPlan()
        cluster.maelstrom = MaelstromPlan(workload)
        #expect(
            HuntPlan.usual(for: cluster).legend(NodeLabels())
                == "node-1 is called n0 in the messages that the nodes exchange"
                + ending
        )
    }

    @Test func ownRequestsReplaceAWorkloadButKeepItsFaults() throws {
        var cluster = ClusterPlan()
        cluster.maelstrom = MaelstromPlan(.linKV)
        let text = "write: {line: 'add {value}', yes: ok}\nread: {line: all, yes: ok}"
        let plan = try HuntPlan.parse(Array(text.utf8), file: "hunt.yaml", for: cluster)
        #expect(plan.keep.name == "acknowledged" && plan.keys == 1 && !plan.traits.canCompare)
        #expect(plan.faults?.contains(.kill) == false && plan.fairFaults?.kinds == plan.faults)
        #expect(
            plan.legend(NodeLabels())
                == "node-1 is called n0 in the messages that the nodes exchange"
        )
    }

    @Test func readsTheOldCommandLikeTheWorkers() throws {
        let text = "from: ['${OLD}/node', '${PORT}', '{{name}}', '$${UNSET}']"
        let plan = try HuntPlan.parse(Array(text.utf8), file: "hunt.yaml", for: ClusterPlan(), variables: ["OLD": "v1"])
        #expect(plan.oldCommand == ["v1/node", "{{port}}", "{{name}}", "${UNSET}"])
        #expect(throws: ConfigErrors.self) { _ = try huntPlan("from: [old, '${UNSET}']") }
        #expect(throws: ConfigErrors.self) { _ = try huntPlan("from: [old, '{{port.none}}']") }
    }

    @Test func yesAndNoMayBeSpeltAsBooleans() throws {
        let plan = try huntPlan("write: {line: 'SET {value}', true: ^OK, false: ^ERR}\nread: {http: GET /}")
        #expect(
            ["OK", "ERR"].map {
                (plan.dialect as? DescribedDialect)?.write?.rules.answer(toMessage: AnswerText($0.utf8))?.outcome
            } == [
                .acknowledged, .refused,
            ]
        )
    }

    @Test(arguments: [
        ("write: {line: '{value}', yes: a, true: b}", "write has both 'yes' and 'true'"),
        ("keep: all", "hunt.yaml:1:7: keep is 'all'"),
        ("keep: register", "needs `write` and `read`"),
        ("never: \n- panic: nil", "contains a colon, put it in single quotes"),
        ("never: 'panic|'", "matches even an empty line"),
        ("never: [a, (]", "1:12: '(' in `never` is not a valid regular expression"),
        ("keys: 2", "needs {key}"),
        ("keep: unique", "is unique, which needs `write`"),
        ("cas: {http: 'PUT /{from}/{value}'}", "is only checked with `keep: register`"),
        ("cas: {http: 'PUT /{value}'}", "`cas` lacks {from}"),
        ("write: {http: 'PUT /{value}', no: [200]}", "300"),
        ("write: {http: 'PUT /{value}', missing: x}", "missing"),
        ("faults: [flood]", "one of kill, pause, cut"),
        ("write: {http: PUT /{value}}", "needs `read` too"),
        ("write: {http: PUT /}", "lacks {value}"),
        ("write: {http: PUT /{vaule}}", "did you mean value?"),
        ("read: {http: GET http://localhost/}", "without a host"),
        ("read: {http: GET /, port: 80}", "a name from worker.ports"),
        ("read: {http: GET /, line: x}", "exactly one of"),
        ("read: {line: list}", "needs `yes`"),
        (#"read: {line: {"a": 1}}"#, "single quotes"),
        ("read: {http: GET /, each: 'a.*?b'}", "*? is not supported"),
        ("read: {http: GET /, yes: (}", "not a valid regular expression"),
    ])
    func explainsMistakes(text: String, message: String) {
        let errors = #expect(throws: ConfigErrors.self) { _ = try huntPlan(text) }
        #expect(errors?.description.contains(message) == true)
    }

    @Test func fillsOnlyPlaceholders() {
        let values = RequestText.values(of: .write("v1"), key: "k2", node: ClusterPlan().node(2), port: 7)
        let text = RequestText(#"{"{key.base64}":{port}} {{name}} ${value} {print}"#, names: Array(values.keys))
        #expect(text.filled(with: values) == #"{"azI=":7} node-2 ${value} {print}"#)
    }

    @Test(arguments: [
        (#"v\d+"#, ["v1", "v22"]), (#"(?:a|b)=([\w\-]+)"#, ["v1", "v22-x"]), (#"^\w"#, ["a", "b"]),
        (#"{([^\]]*)\]"#, ["c"]), ("z*", []), (#"v2{,1}"#, ["v", "v2"]),
    ])
    func expressionsCapture(expression: String, found: [String]) throws {
        #expect(try RegularExpression(perlStyle: expression).captures(in: "aa=v1\nb=v22-x {c]") == found)
    }

    @Test(arguments: [#"(v\d+)\r\n"#, #"(v\d+)\n"#, #"(v\d+)$"#, #"(v\d+)\r?$"#, #"[^\r\n]+"#, #"(v\d+)[\r]"#])
    func anExpressionMayNameTheLineEndOrNot(expression: String) throws {
        let each = try RegularExpression(perlStyle: expression)
        #expect(AnswerText("v1\r\nv2\r\n".utf8, isLines: true).captures(of: each) == ["v1", "v2"])
        #expect(AnswerText("\r\n".utf8, isLines: true).captures(of: each).isEmpty)
    }

    @Test(arguments: [
        (ClientOperation.write("v1"), 503, "", Outcome.refused), (.write("v1"), 500, "", .unknown),
        (.read, 500, "no such key v7", .acknowledged), (.read, 500, "no quorum", .unknown),
        (.cas(from: "", to: ""), 409, "", .mismatch), (.cas(from: "", to: ""), 412, "", .mismatch),
        (.cas(from: "", to: ""), 421, "", .refused),
    ])
    func statusesAndExpressionsSayWhatAnErrorMeans(
        operation: ClientOperation,
        status: Int,
        body: String,
        outcome: Outcome
    )
        throws
    {
        let plan = try huntPlan(
            """
            write: {http: 'PUT /{value}', no: [503]}
            read: {http: GET /, missing: no such key}
            cas: {http: 'PUT /{value}?was={from}', mismatch: [409]}
            keep: register
            """
        )
        let answer = (plan.dialect as? DescribedDialect)?.request(for: operation)?.rules.answer(
            toStatus: status,
            body: AnswerText(body.utf8)
        )
        #expect(answer?.outcome == outcome && answer?.values == [])
    }

    @Test(arguments: [
        (503, "not the leader", "no: 'not the leader'"), (503, "", "no: [503]"), (22, "", "no: [22]"),
        (500, "k3 not found (request ac2ef)", "no: 'not found'"),
        (500, #"{"error": "node 2 is a follower"}"#, "no: 'is a follower'"),
        (1, "READONLY replica", "no: 'READONLY replica'"), (500, "not\tfound", "no: 'found'"),
    ])
    func theLineToAddMatchesTheAnswer(status: Int, text: String, line: String) {
        #expect(answer(status, text).matchingLine("no") == line)
    }

    @Test func theLineToAddMatchesNoSuccess() {
        let successes = [answer(200, #"{"request state": "done"}"#)]
        #expect(answer(200, #"{"request state": "busy"}"#).matchingLine("no", unlike: successes) == "no: 'busy'")
        #expect(answer(200, #"{"request state": 7}"#).matchingLine("no", unlike: successes) == nil)
    }

    private func answer(_ status: Int, _ text: String) -> NodeAnswer {
        var answer = NodeAnswer(.unknown, text)
        answer.raw = NodeAnswer.Raw(text, status: status)
        return answer
    }

    @Test(arguments: [
        ("http://localhost:4002/a?b#c", "2 /a?b"), ("HTTP://127.0.0.1:4003", "3 /"), ("http://[::1]:4002?x", "2 /?x"),
        ("/other", "1 /other"), ("./k2", "1 /kv/k2"), ("?b", "1 /kv/k1?b"), ("//node-2:4002/", "2 /"),
        ("http://localhost:4009/", nil), ("http://localhost/", nil),
        ("http://other.invalid:4002/", nil), ("http://localhost:4002@other.invalid/", nil),
        ("https://localhost:4002/", nil),
        ("http://localhost:4002/a b", nil),
    ])
    func aRedirectionLeadsOnlyToNodes(location: String, place: String?) {
        let nodes = (1...3).map { ClusterPlan().node($0) }
        let targets = RedirectionTargets(nodes: nodes, loopback: Loopback())
        let found = targets.resolve(
            location,
            from: HTTPCall(method: "GET", target: "/kv/k1?a", body: "", port: NodePort(4_001, of: nodes[0], Loopback()))
        )
        #expect(found.map { "\($0.node.number) \($1)" } == place)
    }

    @Test(arguments: [
        ("each: 'w[0-9]'", "v0", "`each` of `read`", false), ("each: 'v[0-9]'", "[]", "by hand", true),
        ("yes: ^OK", "+OK", "`yes` of `read`", false), ("yes: ^OK", "no leader", "`yes` of `read`", true),
    ])
    func adviceNamesTheExpressionThatMatchesNothing(rule: String, body: String, hint: String, waits: Bool) throws {
        let plan = try huntPlan("write: {http: 'PUT /{value}'}\nread: {http: GET /, \(rule)}")
        let rules = try #require((plan.dialect as? DescribedDialect)?.read?.rules)
        let answer = rules.answer(toStatus: 200, body: AnswerText(body.utf8))
        let read = Call(.read, key: "k1", node: "node-1", time: .zero ... .zero, answer)
        let advice = plan.dialect.advice(on: read, afterWaiting: .seconds(5))
        #expect(advice.contains(hint) && advice.contains("settle") == waits)
    }

    @Test func decodesBase64() throws {
        let rules = AnswerRules(purpose: .read, each: try RegularExpression(perlStyle: #"\S+"#), decodesBase64: true)
        #expect(rules.answer(toStatus: 200, body: AnswerText("djE=".utf8)).values == ["v1"])
        #expect(rules.answer(toStatus: 200, body: AnswerText("djE= ?".utf8)).outcome == .unknown)
    }
}
