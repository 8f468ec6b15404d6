import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import CommandKit
@testable import Supervisor

@Suite struct FaultVerbTests {
    @Test(arguments: [
        (["1,2", "3"], [["node-1", "node-2"], ["node-3"]]), (["1,2|3"], [["node-1", "node-2"], ["node-3"]]),
        (["1,2", "|", "3", "|", "node-4"], [["node-1", "node-2"], ["node-3"], ["node-4"]]),
        (["1,2", "/", "3"], [["node-1", "node-2"], ["node-3"]]),
        (["1", "2", "/", "3"], [["node-1", "node-2"], ["node-3"]]),
        (["1,2 | 3"], [["node-1", "node-2"], ["node-3"]]),
        (["1,", "2", "/", "3"], [["node-1", "node-2"], ["node-3"]]),
        (["3"], [["node-3"]]), (["1-3", "4-5,7"], [["node-1", "node-2", "node-3"], ["node-4", "node-5", "node-7"]]),
    ])
    func operandsNameTheGroupsOfAPartition(_ operands: [String], _ groups: [[NodeName]]) throws {
        #expect(try Partition.groups(operands, of: .partition) == groups)
    }

    @Test(arguments: [["1,2", "|"], ["|1"], [""], ["1", "/", "/", "2"], ["1", "x"], ["1", "0"], [","]])
    func groupsThatAreNone(_ operands: [String]) {
        let failure = #expect(throws: Failure.self) { try Partition.groups(operands, of: .partition) }
        #expect(failure?.exitCode == .usage)
    }

    private func status(_ count: Int) -> ClusterStatus {
        let nodes = (1...count).map {
            NodeStatus(name: "node-\($0)", state: .ready, port: $0, isPublic: true, directory: "")
        }
        let mesh = MeshStatus(isFormed: true, isConverged: true, links: 0, linksExpected: 0)
        return ClusterStatus(name: "mesh", directory: "", supervisor: nil, mesh: mesh, nodes: nodes)
    }

    private func pairs(_ operands: [String]) throws -> [String] {
        try LinkEnds(operands, of: .link).pairs(in: status(3)).map { "\($0)>\($1)" }
    }

    @Test func twoListsNameTheLinksBetweenThem() throws {
        #expect(try pairs(["1", "node-3"]) == ["node-1>node-3"])
        #expect(try pairs(["1", "2,3"]) == ["node-1>node-2", "node-1>node-3"])
        #expect(try pairs(["2", "all"]) == ["node-2>node-1", "node-2>node-3"])
        #expect(try pairs(["9", "1"]) == ["node-9>node-1"], "whether there is such a node, the daemon says")
    }

    @Test(arguments: [["1", "1"], ["1", "node-1"], ["", "1"], ["1", "x"]])
    func linksThatAreNone(_ operands: [String]) {
        let failure = #expect(throws: Failure.self) { try LinkEnds(operands, of: .link) }
        #expect(failure?.exitCode == .usage)
    }

    private func report(_ faults: Faults, _ operands: String...) throws -> [String] {
        LinkReport(faults, try LinkEnds(operands, of: .link).pairs(in: status(4)), among: 4).lines
    }

    @Test func linksThatAreAlikeShareALine() throws {
        var faults = Faults()
        #expect(try report(faults, "1", "3") == ["1 – 3: no fault"])
        #expect(try report(faults, "3", "all") == ["3 – all: no fault"])
        #expect(try report(faults, "all", "all") == ["all – all: no fault"])
        try faults.takeDown("node-1", "node-3")
        try faults.takeDown("node-3", "node-4")
        try faults.impair(from: "node-3", to: "node-2", LinkImpairment(loss: 0.5))
        #expect(try report(faults, "3", "all") == ["3 – 1,4: down", "3 → 2: 50 % lost"])
        #expect(try report(faults, "2", "3,4") == ["3 → 2: 50 % lost", "2 – 4: no fault"])
        #expect(
            try report(faults, "all", "all") == [
                "1 – 2,4: no fault", "1 – 3: down", "3 → 2: 50 % lost", "2 – 4: no fault", "3 – 4: down",
            ]
        )
        try faults.impair(from: "node-3", to: "node-2", .none)
        for other in [1, 3, 4] as [NodeName] {
            try faults.impair(from: other, to: "node-2", LinkImpairment(delayMilliseconds: 5))
        }
        #expect(try report(faults, "2", "all") == ["all → 2: delayed by 5 ms"])
    }

    @Test func theStatusNamesLinksWithFaultsOnly() throws {
        var some = status(4)
        try some.mesh.faults.takeDown("node-1", "node-2")
        try some.mesh.faults.takeDown("node-3", "node-4")
        #expect(some.faultLines == ["1 – 2: down", "3 – 4: down"])
        try some.mesh.faults.takeDown("node-1", "node-3")
        try some.mesh.faults.divide(into: [["node-1"], ["node-4"]])
        #expect(some.faultLines == ["partitioned 1 | 4", "1 – 2,3: down", "3 – 4: down"])
        var all = status(4)
        for (one, other) in try LinkEnds(["all", "all"], of: .link).pairs(in: all) {
            try all.mesh.faults.impair(from: one, to: other, TypicalNetwork.wifi.impairment)
        }
        #expect(all.faultLines == ["all – all: \(TypicalNetwork.wifi.impairment.text)"])
    }

    // MARK: Options of `link`

    private func order(_ options: String) throws -> LinkOrder {
        let words = ["link"] + options.split(separator: " ").map(String.init)
        return try LinkOrder(ArgumentParser.parse(words, verbs: Verb.all).arguments, of: .link)
    }

    private func impairment(_ options: String) throws -> LinkImpairment? {
        guard case .impair(let impairment, _, _) = try order(options) else { return nil }
        return impairment
    }

    @Test(arguments: ["100KB/s", "100kB", "100000", "0.1MB/s"]) func aRateHasSeveralSpellings(_ text: String) throws {
        #expect(try impairment("--rate \(text)") == LinkImpairment(bytesPerSecond: 100_000))
    }

    @Test func aRateThatIsNoneIsExplained() throws {
        let zero = #expect(throws: Failure.self) { try impairment("--rate 0") }
        #expect(zero?.message == "--rate 0 would let nothing pass; to cut the link, use --down")
        let bits = #expect(throws: Failure.self) { try impairment("--rate 8Mb/s") }
        #expect(
            bits?.message
                == "--rate takes a rate such as 100KB/s or 40Mbit/s, from 100 B/s to 1 TB/s, not \"8Mb/s\""
        )
    }

    @Test func optionsReplacePartsOfANetwork() throws {
        let satellite = TypicalNetwork.satellite.impairment
        #expect(try impairment("--like satellite") == satellite)
        var other = satellite
        other.loss = 0.01
        other.delayMilliseconds = 0
        #expect(try impairment("--like satellite --loss 1% --delay 0s") == other)
    }

    @Test(arguments: [["1,", "2", "3"], ["1", ",2", "3"], ["1", ",", "2", "3"], ["1, 2", "3"]])
    func aSpaceAtACommaBeginsNoGroup(words: [String]) throws {
        #expect(try Partition.groups(words, of: .partition) == [["node-1", "node-2"], ["node-3"]])
    }

    @Test func aMistypedTypeIsQuestioned() {
        #expect(Link.doubt(about: "transactions")?.hasSuffix("did you mean TRANSACTION?") == true)
        #expect(["transaction", "VOTE", "PING"].compactMap(Link.doubt) == [])
    }

    @Test func theFirstOnesOfATypeAreCountedAnewByEachCommand() throws {
        let some = try order("--drop TRANSACTION --first 2 --one-way")
        let drop = MessageDrop(type: "TRANSACTION", limit: 2)
        #expect(some == .impair(LinkImpairment(drops: [drop]), oneWay: true, seed: nil))
        #expect(some.preparation == .impair(.none, oneWay: true, seed: nil))
        #expect(try order("--drop TRANSACTION").preparation == nil)
    }

    @Test func whatExcludesEachOtherIsNamed() throws {
        let failure = #expect(throws: Failure.self) { try order("--down --delay 5ms --loss 1%") }
        let expected = "--down cannot be combined with --delay and --loss, because --down blocks all traffic"
        #expect(failure?.message.plain == expected)
        #expect(try order("--down --silent") == .takeDown(silently: true))
        #expect(try order("") == .show)
    }

    @Test func theFormerOptionsOfLossMeanTheSame() throws {
        #expect(try order("--packet-loss 30%") != order("--message-loss 30%"))
        #expect(try order("--packet-loss 30%") == order("--loss 30% --resend"))
        #expect(try order("--message-loss 30%") == order("--loss 30%"))
    }

    /// The command line is refused before anybody looks for a cluster.
    @Test(arguments: [
        ["link", "1"], ["link", "1", "2", "--delay", "50"], ["link", "1", "2", "--delay", "2m"],
        ["link", "1", "2", "--delay", "500us"], ["link", "1", "2", "--loss", "0.1"],
        ["link", "1", "2", "--loss", "101%"], ["link", "1", "2", "--resend"],
        ["link", "1", "2", "--down", "--loss", "1%"], ["link", "1", "2", "--down", "--one-way"],
        ["link", "1", "2", "--one-way"], ["heal", "1"], ["partition"],
        ["link", "1", "2", "--loss", "1%", "--seed", "-1"],
        ["link", "1", "2", "--rate", "0"], ["link", "1", "2", "--rate", "99B/s"], ["link", "1", "2", "--rate", "fast"],
        ["link", "1", "2", "--like", "5g"], ["link", "1", "2", "--drop", ""], ["link", "1", "2", "--first", "2"],
        ["link", "1", "2", "--drop", "A", "--first", "0"], ["link", "1", "2", "--silent"],
        ["link", "1", "2", "--silent", "--delay", "5ms"], ["link", "1", "2", "--down", "--like", "wifi"],
    ])
    func wrongArgumentsAreAUsageError(_ words: [String]) throws {
        #expect(Program.run(["-C", "/nonexistent", "-q"] + words) == ExitCode.usage.rawValue)
    }
}
