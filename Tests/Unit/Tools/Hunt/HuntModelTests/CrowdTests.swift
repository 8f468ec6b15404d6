import Testing

@testable import HuntModel
@testable import HuntStories
@testable import HuntSearch

@Suite struct CrowdTests {
    private let roomy = Crowd.Room(idleShare: 0.8, freeShare: 0.9)

    private func lives(_ count: Int, starting: Int) -> [Crowd.Member] {
        (0..<count).map { member($0 < starting ? .starting : .playing, needsQuiet: false) }
    }

    private func member(_ phase: Crowd.Phase, needsQuiet: Bool) -> Crowd.Member {
        var member = Crowd.Member(Story(nodes: 3), needsQuiet: needsQuiet)
        member.phase = phase
        return member
    }

    private func races(_ count: Int) -> Story {
        Story(nodes: 3, faults: (0..<count).map { Fault(kind: .race, at: $0, length: 1) })
    }

    @Test func aRaceWaitsUntilNoClusterIsStartingAndKeepsNewLivesOut() {
        let crowd = Crowd(width: 4, grows: false)
        let race = { member($0, needsQuiet: true) }
        #expect(Crowd.nextToPlay(among: lives(2, starting: 1) + [race(.awaitingQuiet)]) == nil)
        #expect(Crowd.nextToPlay(among: lives(2, starting: 0) + [race(.awaitingQuiet)]) == 2)
        let phases: [Crowd.Phase] = [.starting, .awaitingQuiet, .playing, .settling]
        #expect(phases.map { crowd.admits(beside: [race($0)]) } == [true, false, false, true])
    }

    @Test func aSearchGivesOnlySomeElectionsAQuietMachine() {
        var crowd = Crowd(width: 4, grows: false)
        let single = [false, true].map { crowd.admit(races(1), isSearch: $0).needsQuiet }
        #expect(single == [true, false])
        #expect((1...12).filter { _ in crowd.admit(races(2), isSearch: true).needsQuiet } == [1, 2, 3, 4, 8, 12])
    }

    @Test func oneLifeJoinsForEachLookAtAnIdleMachine() {
        var crowd = Crowd(width: 4, grows: true)
        #expect(crowd.admits(beside: lives(3, starting: 3)) && !crowd.admits(beside: lives(4, starting: 0)))
        crowd.saw(roomy)
        #expect(crowd.admits(beside: lives(4, starting: 0)))
        #expect(
            !crowd.admits(beside: lives(Crowd.maxLives, starting: 0)) && !crowd.admits(beside: lives(8, starting: 8))
        )
        _ = crowd.admit(Story(nodes: 3), isSearch: true)
        #expect(!crowd.admits(beside: lives(5, starting: 0)))
    }

    @Test func besideALargeBurstALifeJoinsOnlyOnceItsLoadHasShown() {
        var crowd = Crowd(width: 4, grows: true)
        let burst = Story(nodes: 3, requests: [ClientRequest(at: 0, burstOf: 6_000, node: .leader, isAwaited: true)])
        let running = [crowd.admit(burst, isSearch: true)] + [member(.playing, needsQuiet: false)]
        #expect(crowd.admits(beside: [running[0]]))
        let admissions = (0..<100).map { _ in
            crowd.saw(Crowd.Room(idleShare: 1, freeShare: 1))
            return crowd.admits(beside: running)
        }
        #expect(admissions.first == false && admissions.last == true)
        crowd.saw(Crowd.Room(idleShare: 0, freeShare: 1))
        #expect(!crowd.admits(beside: running))
    }

    @Test func slowStartsDoNotCompeteForABusyMachine() {
        var crowd = Crowd(width: 4, grows: true)
        #expect(
            [1, 2].map { crowd.admits(beside: lives(2, starting: $0), areSlow: true) } == [true, false]
        )
        crowd.saw(roomy)
        #expect(crowd.admits(beside: lives(12, starting: 12), areSlow: true))
    }

    @Test func onlyAProgramThatHasStartedMayFailToAFewTimes() {
        var crowd = Crowd(width: 4, grows: true)
        #expect(crowd.startFailed(beside: 0) == false)
        crowd.started()
        #expect((1...4).map { _ in crowd.startFailed(beside: 0) } == [true, true, true, false])
    }

    @Test func noneJoinsWithoutRoomOrAfterAFailedStart() {
        for room in [Crowd.Room(idleShare: 0.3, freeShare: 1), Crowd.Room(idleShare: 1, freeShare: 0.4)] {
            var crowd = Crowd(width: 4, grows: true)
            crowd.saw(room)
            #expect(!crowd.admits(beside: lives(4, starting: 0)))
        }
        var crowd = Crowd(width: 4, grows: true)
        crowd.started()
        _ = crowd.startFailed(beside: 2)
        crowd.saw(roomy)
        #expect(crowd.admits(beside: lives(1, starting: 0)) && !crowd.admits(beside: lives(2, starting: 0)))
    }

    @Test(arguments: [
        (Breach.Property.availability(node: nil), Outcome.unknown, false, true),
        (.availability(node: nil), .unknown, true, false), (.availability(node: nil), .refused, false, false),
        (.safety, .unknown, false, false),
    ])
    func onlyATimeoutCanBeTheMachinesFault(property: Breach.Property, outcome: Outcome, isFromNode: Bool, rests: Bool) {
        var answer = NodeAnswer(outcome, "")
        answer.isFromNode = isFromNode
        let read = Call(.read, key: "k1", node: "node-1", time: .zero ... .zero, answer)
        #expect(Breach(of: "answers", property, "", witnesses: [read]).restsOnTimeout == rests)
    }
}
