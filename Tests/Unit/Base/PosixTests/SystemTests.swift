import Glibc
import Posix
import TestSupport
import Testing

@Suite struct TimestampTests {
    @Test func aFileIsNotOlderThanTheWaitForItsClock() throws {
        try withTemporaryFolder { folder in
            for number in 1...10 {
                let start = Timestamp.now()
                Timestamp.waitForClockOfFiles()
                try File.create("\(folder)/\(number)", with: [])
                #expect(try FileInfo(at: "\(folder)/\(number)").modifiedMilliseconds >= start.milliseconds)
            }
        }
    }

    @Test(arguments: [
        (0, "1970-01-01T00:00:00.000Z"), (-1, "1969-12-31T23:59:59.999Z"),
        (951_782_400_000, "2000-02-29T00:00:00.000Z"), (1_795_249_980_123, "2026-11-21T08:33:00.123Z"),
        (4_107_542_400_000, "2100-03-01T00:00:00.000Z"), (-62_167_219_200_000, "0000-01-01T00:00:00.000Z"),
        (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
    ])
    func writesAndReads(milliseconds: Int64, text: String) {
        #expect(Timestamp(milliseconds: milliseconds).description == text)
        #expect(Timestamp(text)?.milliseconds == milliseconds)
    }

    /// The log of any program can have such times.
    @Test func timesOutsideTheYears0To9999AreWrittenAsTheNearestMomentWithin() {
        for milliseconds in [.min, -62_167_219_200_001] as [Int64] {
            #expect(Timestamp(milliseconds: milliseconds).description == "0000-01-01T00:00:00.000Z")
        }
        for milliseconds in [253_402_300_800_000, .max] as [Int64] {
            #expect(Timestamp(milliseconds: milliseconds).description == "9999-12-31T23:59:59.999Z")
        }
    }

    @Test(arguments: [
        ("2026-11-21T08:33:00Z", 0), ("2026-11-21T08:33:00.1Z", 100), ("2026-11-21T08:33:00.12399Z", 123),
    ])
    func readsFractionsOfAnyLength(text: String, milliseconds: Int64) {
        #expect(Timestamp(text).map { $0.milliseconds % 1_000 } == milliseconds)
    }

    @Test(arguments: [
        "", "2026-11-21", "2026-11-21T08:33:00", "2026-11-21T08:33:00.Z", "2026-11-21 08:33:00Z",
        "2026-02-29T00:00:00Z",
        "2100-02-29T00:00:00Z", "2026-13-01T00:00:00Z", "2026-00-01T00:00:00Z", "2026-04-31T00:00:00Z",
        "2026-01-00T00:00:00Z", "2026-01-01T24:00:00Z", "2026-01-01T00:60:00Z", "2026-01-01T00:00:60Z",
        "2026-01-01T00:00:00+00:00", "2026-01-01T00:00:00ZZ", "+026-01-01T00:00:00Z", "2026-1-01T00:00:00Z",
    ])
    func refusesOtherTexts(text: String) {
        #expect(Timestamp(text) == nil)
    }

    @Test func everyDayOfFourCenturiesComesBack() {
        let day: Int64 = 86_400_000
        for index in stride(from: Int64(-74_000), to: 74_000, by: amount(quick: 29, full: 1)) {
            let moment = Timestamp(milliseconds: index * day)
            guard Timestamp(moment.description) == moment else {
                Issue.record("\(moment)")
                return
            }
        }
    }
}

@Suite struct CurrentProcessTests {
    @Test func theProcessKnowsItself() throws {
        #expect(CurrentProcess.pid == getpid())
        #expect(CurrentProcess.uid == geteuid())
        #expect(try CurrentProcess.executablePath().hasPrefix("/"))
        #expect(try CurrentProcess.workingDirectory() == Directory.canonicalPath("."))
        #expect(CurrentProcess.environment()["PATH"] == getenv("PATH").map { String(cString: $0) })
    }

    @Test func randomBytesDiffer() throws {
        let (first, second) = (try RandomBytes.make(count: 32), try RandomBytes.make(count: 32))
        #expect(first.count == 32)
        #expect(first != second)
    }

    @Test func theMonotonicClockDoesNotGoBack() {
        let first = MonotonicClock.now()
        #expect(first <= MonotonicClock.now())
    }

    @Test func aSocketIsNoTerminal() throws {
        let pair = try StreamSocket.pair()
        #expect(!Terminal.isTerminal(pair.first.rawValue))
        #expect(Terminal.size(of: pair.first.rawValue) == nil)
    }
}
