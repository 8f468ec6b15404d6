import HuntModel
import ClusterConfig
import Posix
import Testing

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
        #expect(plan.readPlace == "hunt.yaml:2")
        #expect(plan.read?.rules.answer(toStatus: 200, body: #"{"v1":"a","v2":"b"}"#).values == ["v1", "v2"])
    }

    @Test func yesAndNoMayBeSpeltAsBooleans() throws {
        let plan = try huntPlan("write: {line: 'SET {value}', true: ^OK, false: ^ERR}\nread: {http: GET /}")
        #expect(["OK", "ERR"].map { plan.write?.rules.answer(toMessage: $0)?.outcome } == [.acknowledged, .refused])
    }

    @Test(arguments: [
        ("write: {line: '{value}', yes: a, true: b}", "write has both 'yes' and 'true'"),
        ("keep: all", "hunt.yaml:1:7: keep is 'all'"),
        ("keep: register", "needs write and read"),
        ("keys: 2", "needs {key}"),
        ("faults: [flood]", "one of kill, pause, cut"),
        ("write: {http: PUT /{value}}", "needs 'read' too"),
        ("write: {http: PUT /}", "lacks {value}"),
        ("write: {http: PUT /{vaule}}", "did you mean value?"),
        ("read: {http: GET http://localhost/}", "without a host"),
        ("read: {http: GET /, port: 80}", "a name from worker.ports"),
        ("read: {http: GET /, line: x}", "exactly one of"),
        ("read: {line: list}", "needs 'yes'"),
        (#"read: {line: {"a": 1}}"#, "single quotes"),
        ("read: {http: GET /, each: 'a.*?b'}", "*? is not supported"),
        ("read: {http: GET /, yes: (}", "not a regular expression"),
    ])
    func explainsMistakes(text: String, message: String) {
        let errors = #expect(throws: ConfigErrors.self) { _ = try huntPlan(text) }
        #expect(errors?.description.contains(message) == true)
    }

    @Test func fillsOnlyPlaceholders() {
        let values = RequestText.values(value: "v1", key: "k2", node: ClusterPlan().node(2), port: 7)
        let text = RequestText(#"{"{key.base64}":{port}} {{name}} ${value} {print}"#, names: Array(values.keys))
        #expect(text.filled(with: values) == #"{"azI=":7} node-2 ${value} {print}"#)
    }

    @Test(arguments: [
        (#"v\d+"#, ["v1", "v22"]), (#"(?:a|b)=([\w\-]+)"#, ["v1", "v22-x"]), (#"^\w"#, ["a", "b"]),
        (#"{([^\]]*)\]"#, ["c"]), ("z*", []),
    ])
    func expressionsCapture(expression: String, found: [String]) throws {
        #expect(try RegularExpression(perlStyle: expression).captures(in: "aa=v1\nb=v22-x {c]") == found)
    }

    @Test func decodesBase64() throws {
        let rules = AnswerRules(isRead: true, each: try RegularExpression(perlStyle: #"\S+"#), decodesBase64: true)
        #expect(rules.answer(toStatus: 200, body: "djE=").values == ["v1"])
        #expect(rules.answer(toStatus: 200, body: "djE= ?").outcome == .unknown)
    }
}
