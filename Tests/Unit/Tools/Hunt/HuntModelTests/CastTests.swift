import ControlAPI
import ClusterConfig
import Supervision
import Testing

@testable import HuntModel
@testable import HuntSearch
@testable import HuntStories

@Suite struct CastTests {
    /// A job before the members, and one after them.
    private var profile: Profile {
        var profile = Profile(nodes: 4, settle: .seconds(5))
        for (number, role) in zip(1..., ["migrate", "db", "db", "web", "web", "seed"]) {
            profile.cast.ofNode[NodeName(number)] = NodeRole(role, index: 1)
        }
        profile.cast.jobs = [1, 6]
        profile.cast.usualNewcomer = "db"
        profile.cast.workingElsewhere = ["web"]
        profile.wantedKinds = Fault.Kind.usual + [.wipe, .join]
        return profile
    }

    private func story(_ text: String) throws -> Story {
        try Story(parsing: text, roles: ["db", "web"], jobs: [1: "migrate", 6: "seed"])
    }

    private func nodes(of step: String) throws -> [NodeName]? {
        var roster = Roster(profile)
        let fault = ActiveFault(try story("nodes 6\n0ms \(step)").faults[0], leader: 2, in: roster)
        return roster.admit(fault)?.nodes
    }

    @Test func faultsPassOverJobs() throws {
        #expect(try nodes(of: "kill for 1s") == [2, 3, 4, 5])
        #expect(try nodes(of: "kill follower-1 for 1s") == [3])
        #expect(try nodes(of: "join") == [7])
    }

    @Test(arguments: ["kill node-1 for 1s", "cut db seed for 1s", "write v1 at migrate", "join seed"])
    func aStoryCannotNameAJob(step: String) {
        let error = #expect(throws: StoryError.self) { try story("nodes 6\n0ms \(step)") }
        #expect(error?.message.contains("is a job") == true)
    }

    @Test func neitherTheSearchNorTheShrinkerNamesAJob() throws {
        var profile = profile
        profile.firstWriteDelay = .seconds(2)
        var generator = StoryGenerator(seed: 1)
        for _ in 0..<100 {
            let drawn = generator.next(for: profile, within: .seconds(600)).story
            for variant in [drawn] + drawn.withSimplerFaults(profile) {
                let titles: [Title] = variant.requests.map(\.node) + variant.faults.flatMap(\.titles)
                #expect(variant.nodes == 6)
                #expect(!titles.contains(.node(1)) && !titles.contains(.node(6)))
            }
        }
    }

    @Test func aNodeThatWorksElsewhereIsNotWiped() throws {
        #expect(try nodes(of: "wipe db") == [3])
        #expect(try nodes(of: "wipe web") == nil)
        var profile = profile
        #expect(profile.untriedKinds.contains { $0.plain.hasPrefix("wipe in web") })
        profile.cast.workingElsewhere.insert("db")
        #expect(!profile.kinds.contains(.wipe))
    }

    @Test func sentencesNameRolesOutsideQuotes() {
        var history = History()
        history.roles = ["node-1": "db", "node-2": "web"]
        let (db, web) = (Sentence.node("node-1"), Sentence.node("node-2"))
        #expect(history.namingRoles(in: .list([db, web, db]).onOneLine) == "node-1 (db), node-2 (web) and node-1")
        #expect(history.namingRoles(in: "\(web) crashes: no node-1") == "node-2 (web) crashes: no node-1")
        let message = Sentence.possessive(of: "node-1") + " PING"
        #expect(history.namingRoles(in: "\(message) reaches \(db)") == "node-1's PING reaches node-1 (db)")
        let answer = NodeAnswer(.acknowledged, sentence: .list([db, web]))
        #expect(history.namingRoles(in: "at \(answer.sentence)") == "at node-1 (db) and node-2 (web)")
        history.roles["node-1"] = "web"
        #expect(history.namingRoles(in: "\(db) is killed") == "node-1 is killed")
    }
}
