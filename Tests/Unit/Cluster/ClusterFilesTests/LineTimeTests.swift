import Posix
import Testing

@testable import ClusterFiles

@Suite struct LineTimeTests {
    /// 2026-12-17T15:04:05.000Z
    private static let time: Int64 = 1_797_519_845_000

    private func read(_ line: String, zone minutes: Int64 = 0, written: Int64 = time + 60_000) -> Int64? {
        var reader = LineTime(zone: LocalZone(minutesAhead: minutes))
        return Array(line.utf8).withUnsafeBytes { reader.read($0, writtenAt: written) }
    }

    @Test(arguments: [
        ("2026-12-17T15:04:05.123Z ready", 123),
        ("2026-12-17 15:04:05,123 INFO started", 123),
        ("2026-12-17 15:04:05,123 - peer - INFO - started", 123),
        ("2026/12/17 15:04:05 listening", 0),
        ("2026/12/17 15:04:05.000999 listening", 0),
        ("2026-12-17T15:04:05.123456789Z listening", 123),
        ("2026-12-17T16:04:05+01:00 listening", 0),
        ("2026-12-17T16:04:05.5+0100\tINFO\tlistening", 500),
        ("2026-12-17T10:04:05-05 listening", 0),
        ("2026-12-17 16:04:05 +0100 CET listening", 0),
        ("2026-12-17 15:04:05.123 UTC [4711] LOG:  ready", 123),
        ("2026-12-17 15:04:05", 0),
        ("[2026-12-17T15:04:05Z INFO  node] listening", 0),
        ("[2026-12-17 15:04:05,123] listening", 123),
        ("\u{1B}[2m2026-12-17T15:04:05.123456Z\u{1B}[0m \u{1B}[32m INFO\u{1B}[0m listening", 123),
        ("INFO 2026-12-17 15:04:05 listening", 0),
        ("INFO:2026-12-17 15:04:05,123:listening", 123),
        ("[INFO] 2026-12-17 15:04:05 listening", 0),
        ("node: 2026/12/17 15:04:05 listening", 0),
        ("time=2026-12-17T15:04:05.123Z level=INFO msg=listening", 123),
        ("time=\"2026-12-17T15:04:05Z\" level=info msg=listening", 0),
        ("Dec 17 15:04:05 host node[1]: listening", 0),
        ("1797519845 listening", 0),
        ("1797519845.1239 listening", 123),
        ("[1797519845.123] listening", 123),
        ("1797519845123 listening", 123),
        ("1797519845123456: listening", 123),
        ("{\"level\":30,\"time\":1797519845123,\"msg\":\"listening\"}", 123),
        ("{\"level\":\"info\",\"ts\":1797519845.123,\"msg\":\"listening\"}", 123),
        ("{\"message\":\"listening\",\"timestamp\":\"2026-12-17T15:04:05.123Z\"}", 123),
    ])
    func theUsualFormatsAreRead(_ line: String, _ milliseconds: Int64) {
        #expect(read(line) == Self.time + milliseconds)
    }

    @Test(arguments: [
        "", "listening", "  at main (index.js:3:7)", "2026", "2026-12-17", "2026-13-17 15:04:05", "2026-12-17 25:04:05",
        "2026-02-30 15:04:05", "12345 blocks", "9797519845 is no time yet", "1797519845abc", "17975198451", "Dec",
        "Dec 17", "Dec 31st 15:04:05", "{", "{}", "{\"type\":\"TRANSACTION\"}", "[", "\u{1B}[", "time=", "4 2026-12",
        "99999999999999999999 hashes", "March 3 15:04:05",
    ])
    func otherLinesHaveNoTime(_ line: String) {
        #expect(read(line) == nil)
    }

    @Test func timesWithoutAZoneAreLocal() {
        #expect(read("2026-12-17 16:04:05 a", zone: 60) == Self.time)
        #expect(read("Dec 17 16:04:05 a", zone: 60) == Self.time)
        #expect(read("2026-12-17 15:04:05Z a", zone: 60) == Self.time)
        #expect(read("1797519845 a", zone: 60) == Self.time)
    }

    @Test func syslogLeavesOutTheYear() {
        // Written just after midnight on New Year's Day 2027.
        let newYear = (CivilDate(year: 2027, month: 1, day: 1)?.daysSince1970 ?? 0) * 86_400_000
        #expect(read("Dec 31 23:59:59 a", written: newYear + 5) == newYear - 1_000)
        #expect(read("Jan  1 00:00:00 a", written: newYear - 5) == newYear)
    }

    /// A damaged or shortened line must not be read beyond its end.
    @Test func anyBeginningOfALineIsReadSafely() {
        for line in [
            "2026-12-17T16:04:05.123+01:00 x", "Dec 17 15:04:05 x", "time=\"2026-12-17T15:04:05Z\"", "1797519845.1",
        ] {
            for count in 0...line.utf8.count { _ = read(String(decoding: line.utf8.prefix(count), as: UTF8.self)) }
        }
    }

    @Test func theSystemsZoneIsAskedOnce() {
        var zone = LocalZone()
        let first = zone.utc(ofLocal: Self.time)
        #expect(zone.utc(ofLocal: Self.time + 1) == first + 1)
        #expect(abs(first - Self.time) <= 14 * 3_600_000)
    }
}
