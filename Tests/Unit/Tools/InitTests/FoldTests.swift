import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Init

@Suite("Numbered services become one role")
struct FoldTests {
    /// A generated family, which knows what each service gets at any size.
    private struct Family {
        let prefix: String
        let firstNumber: Int
        let firstID: Int
        let portStep: Int
        let outerStep: Int
        let peers: NodeList.Members
        let separator: String
        let hasSeed: Bool

        init(_ random: inout SeededGenerator) {
            func pick<Value>(_ values: Value...) -> Value { values[Int.random(in: values.indices, using: &random)] }
            prefix = pick("node", "raft-", "peer_", "s3-store")
            firstNumber = pick(0, 1, 7001)
            firstID = pick(0, 1, 98)
            portStep = pick(0, 1, 10)
            outerStep = pick(1, 100)
            peers = pick(.all, .others, .earlier)
            separator = pick(",", ";", " ", ", ")
            hasSeed = pick(false, true)
        }

        func name(_ place: Int) -> String { "\(prefix)\(firstNumber + place)" }
        func port(_ place: Int) -> Int { 8000 + place * portStep }
        func outerPort(_ place: Int) -> Int { 20_000 + place * outerStep }

        private func others(of place: Int, among count: Int) -> [Int] {
            (0..<count).filter { peers == .all || $0 < place || peers == .others && $0 > place }
        }

        func command(_ place: Int, among count: Int) -> [String] {
            let list = peers == .earlier ? [] : others(of: place, among: count).map(name)
            return ["serve", hasSeed && place == 0 ? "--new" : "--join", "--id=\(firstID + place)"] + list + ["-v2"]
        }

        func variables(_ place: Int, among count: Int) -> [String: String] {
            let items = others(of: place, among: count).map { "\(firstID + $0)=tcp://\(name($0)):\(port($0))/v1" }
            return ["PEERS": "[\(items.joined(separator: separator))]", "BACKOFF": "1,2,3"]
        }

        func service(_ place: Int, among count: Int) -> String {
            let environment = variables(place, among: count).sorted(by: <).map { "\($0)=\($1)" }
            return "\(name(place)): {image: a, command: \(command(place, among: count)), environment: \(environment), "
                + "ports: ['\(outerPort(place)):\(port(place))']}"
        }
    }

    private func translate(_ services: [String]) throws -> Draft {
        let text = "services: {\(services.joined(separator: ", "))}"
        return try DraftInput(
            path: "/shop/compose.yaml",
            contents: Array(text.utf8),
            clusterDirectory: "/shop",
            read: { _ in nil },
            exists: { _ in false }
        ).draft()
    }

    @Test(arguments: seeds(quick: 40, full: 1000))
    func aFamilyExpandsToItsServicesAndGrows(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let family = Family(&random)
        let written = Int.random(in: 3...11, using: &random)
        let draft = try translate((0..<written).map { family.service($0, among: written) }.shuffled(using: &random))
        try #require(draft.roles.count == (family.hasSeed ? 2 : 1), "\(draft.text)")
        let plan = try ClusterPlan.parse(draft.text(withRemarks: false), file: "", variables: [:])
        for count in [written, written + 3] {
            let all = NodeName.upTo(count).map(plan.node)
            let aliases = Dictionary(
                uniqueKeysWithValues: all.map {
                    ($0.name, NodeAliases(role: $0.role, hostName: $0.configuredHostName))
                }
            )
            for place in 0..<count {
                let name = try #require(aliases.nodes(named: family.name(place)).first)
                let node = try all[name.number - 1].filled(among: all)
                #expect(node.worker.command == family.command(place, among: count), "\(draft.text)")
                #expect(node.environment == family.variables(place, among: count), "\(draft.text)")
                #expect(node.port == family.port(place))
                #expect(node.published == [family.outerPort(place): family.port(place)])
                #expect(NodeLabels(aliases).label(of: node.name) == family.name(place))
            }
        }
    }

    @Test(arguments: [
        (
            ["environment: [KEY=ab]", "environment: [KEY=cd]", "environment: [KEY=ef]"],
            "`env.KEY` has `cd` in n2 and `ef` in n3"
        ),
        (["image: 'pg:14'", "image: 'pg:15'", "image: 'pg:16'"], "the image has `pg:15` in n2"),
        (["command: a 7", "command: a 19", "command: a 42"], "`command` has `19` in n2 and `42` in n3"),
        (["volumes: ['/a:/c']", "volumes: ['/b:/c']"], "`volumes` has"),
        (["command: a", "command: a, depends_on: {n1: {condition: service_healthy}}"], "until n1 is healthy"),
    ])
    func aCommentNamesTheValueInTheWay(settings: [String], reason: String) throws {
        let draft = try translate(zip(1..., settings).map { "n\($0): {\($1)}" })
        #expect(draft.roles.count == settings.count)
        #expect(draft.text.contains(reason))
    }

    @Test func aChainOfServicesStartsInTurn() throws {
        #expect(
            try translate(["n1: {}", "n2: {links: [n1]}", "n3: {links: [n2]}"]).top["mesh"] == .yaml("{start: in turn}")
        )
        #expect(try translate(["n1: {links: [n2]}", "n2: {}"]).text.contains("their nodes start at the same time"))
    }

    @Test func anotherRoleGetsTheListOfTheFamilyThatItNames() throws {
        let services = (1...3).flatMap {
            ["kafka\($0): {command: 'a zoo1:1,zoo2:1,zoo3:1', depends_on: [zoo\($0)]}", "zoo\($0): {command: b}"]
        }
        let draft = try translate(services)
        #expect(draft["kafka"]["command"] == .list(["a", "{{list.zoo_all}}"]))
        #expect(draft["kafka"]["after"] == .list(["zoo"]))
    }
}
