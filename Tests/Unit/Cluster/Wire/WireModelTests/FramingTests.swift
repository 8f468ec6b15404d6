import ControlAPI
import Testing

@testable import WireModel

@Suite struct FramingTests {
    private static let prefixes: [@Sendable (Int) -> [UInt8]] = [
        { [0, 0, 0, UInt8($0)] }, { [UInt8($0), 0, 0, 0] }, { [0, UInt8($0)] }, { [0, 0, 0, 0, 0, 0, 0, UInt8($0)] },
        { [UInt8($0), 0, 0, 0, 0, 0, 0, 0] }, { Array("\($0)        ".utf8) }, { Array("\($0):".utf8) },
    ]
    /// The first is as long as a line feed's number.
    private static let texts = [#"{"a":1234}"#, #"{"type":"ACK"}"#, "{\n \"type\": \"PING\"\n}"]

    @Test(arguments: prefixes.indices, [1, 4, Int.max])
    func jsonBehindALengthIsRead(prefix: Int, pieceBytes: Int) throws {
        var talk = Talk()
        let said = Self.texts.flatMap { Self.prefixes[prefix]($0.utf8.count) + $0.utf8 }
        talk.say(said, .dialler, pieceBytes: pieceBytes)
        #expect(talk.heard[.accepter] == said)
        let expected = zip(["", "ACK", "PING"], Self.texts).map { "1>2 \($0) \($1.utf8.count) \($1)" }
        #expect(try talk.reported() == expected)
    }

    @Test(arguments: [1, 4, Int.max])
    func aFrameIsDroppedWithItsLength(pieceBytes: Int) {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "ACK")]), seed: 0)
        let frames = Self.texts.map { Self.prefixes[0]($0.utf8.count) + $0.utf8 }
        talk.say(Array(frames.joined()), .dialler, pieceBytes: pieceBytes)
        #expect(talk.heard[.accepter] == frames[0] + frames[2])
    }

    @Test(arguments: [#"200 {"ok":true}"# + "\n", #"a={"b":"cdefgh"}"# + "\n", "12\n", "2026 was a year\n"])
    func aLineIsNoLength(line: String) {
        var talk = Talk()
        talk.say(line, .dialler)
        #expect(talk.dialler.form == .lines)
    }

    @Test func aStreamThatGoesOnOtherwisePassesUnchanged() {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "ACK")]), seed: 0)
        let said: [UInt8] = [0, 0, 0, 2] + "{}".utf8 + [0, 0, 0, 3, 7, 8, 9]
        talk.say(said, .dialler, pieceBytes: 3)
        #expect(talk.dialler.form == .bytes)
        #expect(talk.heard[.accepter] == said)
    }

    @Test(arguments: [1, 5, Int.max])
    func commandsAndRepliesOfRedisAreRead(pieceBytes: Int) throws {
        var talk = Talk()
        talk.say("*3\r\n$3\r\nset\r\n$1\r\na\r\n$4\r\nb\r\nc\r\n", .dialler, pieceBytes: pieceBytes)
        let replies = "+OK\r\n-MOVED 7 host\r\n:5\r\n$-1\r\n*2\r\n*1\r\n$1\r\nx\r\n%1\r\n+k\r\n#t\r\n*0\r\n"
        talk.say(replies, .accepter, pieceBytes: pieceBytes)
        #expect(talk.heard[.dialler] == Array(replies.utf8))
        let expected = [
            "1>2 SET 10 set a b\r\nc", "2>1 OK 2 OK", "2>1 MOVED 12 MOVED 7 host", "2>1 REPLY 1 5", "2>1 REPLY 0 ",
            "2>1 REPLY 5 x k t", "2>1 REPLY 0 ",
        ]
        #expect(try talk.reported() == expected)
    }

    @Test(arguments: ["$7\r\nREDIS\r\n", "$EOF:abab\r\nREDISabaabab"], [1, 5, Int.max])
    func aReplicaGetsASnapshotAndThenCommands(snapshot: String, pieceBytes: Int) throws {
        var talk = Talk()
        talk.say("*1\r\n$5\r\nPSYNC\r\n", .dialler)
        talk.say("\n+FULLRESYNC id 0\r\n\n\(snapshot)*1\r\n$4\r\nping\r\n", .accepter, pieceBytes: pieceBytes)
        let expected = ["2>1 FULLRESYNC 15 FULLRESYNC id 0", "2>1 SNAPSHOT 8 SNAPSHOT", "2>1 PING 4 ping"]
        #expect(try talk.reported().dropFirst() == expected[...])
    }
}
