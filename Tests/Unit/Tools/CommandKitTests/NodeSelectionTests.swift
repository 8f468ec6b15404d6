import Testing

@testable import CommandKit

extension Verb {
    fileprivate static let stop = Verb(name: "stop", summary: "stop nodes", examples: []) { _ in }
}

@Suite struct NodeSelectionTests {
    @Test func nodesAreNamedInTwoWaysAndEachCountsOnce() throws {
        #expect(try NodeSelection(["node-3", "1", "3"], of: .stop) == .names(["node-3", "node-1"]))
    }

    @Test func allSelectsEveryNode() throws {
        #expect(try NodeSelection(["all"], of: .stop) == .all)
        #expect(try NodeSelection(["2", "all"], of: .stop) == .all)
    }

    @Test(arguments: ["2-4", "node-2-4", "node-2-node-4", "2..4", "node-2..node-4", "2,3-4", "2,3,4"])
    func rangesAndListsNameSeveral(text: String) throws {
        #expect(try NodeSelection([text], of: .stop) == .names(["node-2", "node-3", "node-4"]))
    }

    @Test(arguments: [
        ("5-1", "\"5-1\" ends before it begins; write 1-5"),
        ("1-2000", "\"1-2000\" names node 2000; nodes have the numbers 1 to 1000"),
        ("0-3", "\"0-3\" names node 0; nodes have the numbers 1 to 1000"),
        ("1-", "\"1-\" is not a node; expected node-3, 3, 2-4 or all"),
    ])
    func wrongRangesAreExplained(text: String, message: String) {
        let failure = #expect(throws: Failure.self) { try NodeSelection([text], of: .stop) }
        #expect(failure?.message.plain == message)
    }

    @Test(arguments: ["node-0", "node-", "0", "-1", "node-03", "nodes", "1001", ""])
    func anythingElseIsRefused(text: String) {
        #expect(throws: Failure.self) { _ = try NodeSelection([text], of: .stop) }
    }
}
