import ControlAPI
import Glibc
import Posix
import Testing
import WireCalls
import WireModel

@Suite struct WireProcessTests {
    @Test func messagesPassInBothDirectionsAndAreReported() throws {
        try RelayBench.run { bench, dialler, accepter in
            try dialler.say("ping\n")
            try bench.wait { accepter.read().text == "ping\n" }
            try accepter.say("pong\n")
            try bench.wait { dialler.read().text == "pong\n" }
            try bench.wait { try bench.messages() == ["node-1: ping", "node-2: pong"] }
            #expect(bench.reports.count { $0 == .speaks(id: 1, .lines) } == 1)
        }
    }

    @Test(arguments: [(true, 1, true), (false, 1, false), (false, 100, true)])
    func aFewDatagramsThatNobodyWatchesAreReportedLater(isWatched: Bool, count: Int, isSoon: Bool) throws {
        try RelayBench.run { bench, dialler, accepter in
            try dialler.crash()
            try accepter.crash()
            try bench.wait { bench.reports.contains(.closed(id: 1)) }
            try bench.order(.watched(isWatched))
            #expect(try bench.reportsSoon(datagrams: count) == isSoon)
            try bench.wait { try bench.messages().count == count }
        }
    }

    @Test func whileThereAreConnectionsMessagesAreReportedSoon() throws {
        try RelayBench.run { bench, _, _ in
            try bench.order(.watched(false))
            #expect(try bench.reportsSoon(datagrams: 1))
        }
    }

    @Test func aProgramThatHasStoppedSendingStillGetsItsAnswer() throws {
        try RelayBench.run { bench, dialler, accepter in
            try dialler.say("ping")
            try dialler.stopSending()
            try bench.wait { accepter.read().state == .ended }
            try accepter.say("pong")
            try accepter.stopSending()
            try bench.wait { dialler.read().state == .ended && bench.reports.contains(.closed(id: 1)) }
            #expect([accepter.text, dialler.text] == ["ping", "pong"])
        }
    }

    @Test func aCrashArrivesAsAResetAfterTheDelayedMessages() throws {
        try RelayBench.run { bench, dialler, accepter in
            var faults = Faults()
            try faults.impair(from: "node-1", to: "node-2", LinkImpairment(delayMilliseconds: 100))
            try bench.order(.faults(faults))
            try dialler.say("last\n")
            try bench.wait { try bench.messages().count == 1 }
            try dialler.crash()
            try bench.wait { accepter.read().state == .reset }
            #expect(accepter.text == "last\n")
        }
    }

    @Test(arguments: [LinkImpairment(loss: 1), LinkImpairment(delayMilliseconds: 60_000)])
    func healingReleasesTheWaitingMessagesInOrder(impairment: LinkImpairment) throws {
        try RelayBench.run { bench, dialler, accepter in
            var faults = Faults()
            try faults.impair(from: "node-1", to: "node-2", impairment)
            try bench.order(.faults(faults))
            for number in 1...2 {
                try dialler.say("\(number)\n")
                try bench.wait { try bench.messages().count == number }
            }
            try accepter.say("back\n")
            try bench.wait { dialler.read().text == "back\n" }
            #expect(accepter.read().text == "")
            try bench.order(.faults(Faults()))
            try bench.wait { accepter.read().text == "1\n2\n" }
        }
    }

    @Test func whatFaultsHaveMetIsReportedOnceBeforeTheNextOnesAreConfirmed() throws {
        try RelayBench.run { bench, dialler, _ in
            var faults = Faults()
            try faults.impair(from: "node-1", to: "node-2", LinkImpairment(loss: 1))
            try faults.impair(from: "node-2", to: "node-1", LinkImpairment(loss: 1))
            try bench.order(.faults(faults))
            try dialler.say("ping\n")
            try bench.wait { try bench.messages().count == 1 }
            // A new daemon repeats the faults.
            try bench.order(.faults(faults))
            try faults.takeDown("node-1", "node-2")
            for revision in 1...3 {
                faults.revision = revision
                try bench.order(.faults(faults))
            }
            let expected: [WireReport?] = [
                .met(revision: 1, [FaultContact(from: "node-1", to: "node-2", effect: .loss)]),
                .met(revision: 2, [FaultContact(from: "node-1", to: "node-2", effect: .cut)]),
            ]
            #expect(bench.reports.filter { if case .met = $0 { true } else { false } } == expected)
        }
    }

    private static func sprung(_ summary: String) -> WireReport {
        .sprung(trap: 7, from: "node-1", to: "node-2", messageType: "", summary: summary)
    }

    enum TrapEnd: CaseIterable { case release, deathOfDaemon, cut }

    @Test(arguments: TrapEnd.allCases) func aTrapHoldsOneDirectionUntilItEnds(end: TrapEnd) throws {
        try RelayBench.run { bench, dialler, accepter in
            var faults = Faults()
            try bench.order(.trap(Trap(id: 7, nth: 2, deliversHalf: true)))
            try dialler.say("one\ntwo\nthree\n")
            try bench.wait { bench.reports.contains(Self.sprung(#"message of 3 bytes ("two")"#)) }
            try bench.order(.faults(faults))
            try bench.order(.release(trap: 8))
            try accepter.say("back\n")
            try bench.wait { dialler.read().text == "back\n" }
            #expect(accepter.read().text == "one\ntw")
            try faults.takeDown("node-1", "node-2")
            try dialler.stopSending()
            switch end {
            case .release: try bench.order(.release(trap: 7))
            case .deathOfDaemon: bench.killDaemon()
            case .cut: try bench.order(.faults(faults))
            }
            try bench.wait { accepter.read().state == (end == .cut ? .reset : .ended) }
            #expect(accepter.text == (end == .cut ? "one\ntw" : "one\ntwo\nthree\n"))
        }
    }

    @Test func aTrapHoldsTheEndOfAStreamThatCompletesAMessage() throws {
        try RelayBench.run { bench, dialler, accepter in
            try bench.order(.trap(Trap(id: 7)))
            try dialler.say("ping")
            try dialler.stopSending()
            try bench.wait { bench.reports.contains(Self.sprung(#"message of 4 bytes ("ping")"#)) }
            #expect(accepter.read().read().state == .open)
            try bench.order(.release(trap: 7))
            try bench.wait { accepter.read().state == .ended }
        }
    }

    @Test func aCutResetsOpenConnectionsAndThoseOnTheirWay() throws {
        try RelayBench.run { bench, dialler, accepter in
            var faults = Faults()
            try faults.takeDown("node-1", "node-2")
            try bench.order(.faults(faults))
            let late = try bench.connect(id: 2)
            #expect(bench.reports.contains(.closed(id: 1)) && bench.reports.contains(.closed(id: 2)))
            try bench.wait {
                [dialler, accepter, late.dialler, late.accepter].allSatisfy { $0.read().state == .reset }
            }
        }
    }

    @Test func aSlowReaderStopsTheSenderAndLosesNothing() throws {
        try RelayBench.run { bench, dialler, accepter in
            let block = (0..<60_000).map { UInt8($0 % 251) }
            var sent: [UInt8] = []
            var refusals = 0
            try bench.wait {
                try #require(sent.count < 128 << 20, "the relay buffers without a limit")
                let count = try dialler.send(block)
                sent += block[..<count]
                refusals = count == 0 ? refusals + 1 : 0
                return refusals == 100
            }
            try bench.wait { accepter.read().bytes.count >= sent.count }
            #expect(memcmp(accepter.bytes, sent, sent.count) == 0)
        }
    }

    @Test func aConnectionOutlivesTheDaemonAndTheNextOneLearnsOfIt() throws {
        try RelayBench.run { bench, dialler, accepter in
            bench.killDaemon()
            try dialler.say("alone\n")
            try bench.wait { accepter.read().text == "alone\n" }
            try bench.startDaemon()
            let expected: [WireReport?] = [
                .hello(compatibility: Version.compatibility, pid: Int(CurrentProcess.pid)),
                .relaying(id: 1, from: "node-1", to: "node-2"), .speaks(id: 1, .lines),
                .book(BookChange.loopback(Loopback()).encoded), .complete,
            ]
            #expect(bench.reports.starts(with: expected))
        }
    }

    @Test func aConnectionThatCannotBeRelayedIsReportedAsClosed() throws {
        try RelayBench.run { bench, _, _ in
            try bench.order(.relay(id: 2, from: "node-1", to: "node-2"))
            let noTCP = try StreamSocket.make(for: .unix(path: "")).take()
            let (dialler, otherEnd) = try Program.connected()
            try bench.order(.relay(id: 3, from: "node-1", to: "node-2"), owning: [otherEnd, noTCP])
            #expect(bench.reports.contains(.closed(id: 2)) && bench.reports.contains(.closed(id: 3)))
            try bench.wait { dialler.read().state == .reset }
        }
    }
}
