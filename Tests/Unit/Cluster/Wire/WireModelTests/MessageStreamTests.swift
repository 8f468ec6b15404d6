import Basics
import ControlAPI
import HTTP1
import JSON
import TestSupport
import Testing
import WebSocket

@testable import WireModel

/// Two programs, as the relay sees them: what each says, what the other gets, and what is reported.
struct Talk {
    var dialler = MessageStream(.dialler)
    var accepter = MessageStream(.accepter)
    let recorder = MessageRecorder(maxBatchBytes: 1 << 20)
    let forth = LinkDirection(from: "node-1", to: "node-2")
    let back = LinkDirection(from: "node-2", to: "node-1")
    /// What reached the dialler and the accepter, and when each piece is due.
    var heard: [MessageStream.Side: [UInt8]] = [.dialler: [], .accepter: []]
    var dues: [Instant] = []
    let traps = ArmedTraps()
    /// How many bytes the receiver gets before each trap holds the rest.
    var heldAt: [Int: Int] = [:]
    /// The summaries of the held messages.
    var summaries: [String] = []
    var now = Instant.origin + .seconds(1)

    mutating func say(_ bytes: [UInt8], _ side: MessageStream.Side, pieceBytes: Int = .max) {
        var rest = bytes[...]
        while !rest.isEmpty {
            var piece = Array(rest.prefix(pieceBytes))
            rest = rest.dropFirst(pieceBytes)
            let context = context(from: side)
            var sent: [Sent] = []
            let send: MessageStream.Send = { sent.append((Array($0), $1, $2)) }
            piece.withUnsafeMutableBytes { piece in
                var sender = TCPSender()
                sender.send(bytes: piece.count, of: (side == .dialler ? dialler : accepter).form, context) { context in
                    switch side {
                    case .dialler: dialler.receive(piece, context, opposite: &accepter, send: send)
                    case .accepter: accepter.receive(piece, context, opposite: &dialler, send: send)
                    }
                }
            }
            hear(sent, from: side)
        }
    }

    private typealias Sent = (bytes: [UInt8], due: Instant, caught: TrappedMessage?)

    private func context(from side: MessageStream.Side) -> StreamContext {
        StreamContext(on: side == .dialler ? forth : back, now: now, microseconds: 7, recorder: recorder, traps: traps)
    }

    private mutating func hear(_ sent: [Sent], from side: MessageStream.Side) {
        let other: MessageStream.Side = side == .dialler ? .accepter : .dialler
        for piece in sent {
            for trap in piece.caught?.traps ?? [] { heldAt[trap.id] = heard[other]?.count }
            if let caught = piece.caught { summaries.append(caught.summary) }
            heard[other, default: []] += piece.bytes
            dues.append(piece.due)
        }
    }

    mutating func say(_ text: String, _ side: MessageStream.Side, pieceBytes: Int = .max) {
        say(Array(text.utf8), side, pieceBytes: pieceBytes)
    }

    mutating func end(_ side: MessageStream.Side) {
        let context = context(from: side)
        var sent: [Sent] = []
        let send: MessageStream.Send = { sent.append((Array($0), $1, $2)) }
        if side == .dialler { dialler.end(context, send: send) } else { accepter.end(context, send: send) }
        hear(sent, from: side)
    }

    /// Opens a WebSocket connection.
    mutating func open() {
        say("GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n", .dialler)
        say("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n", .accepter)
        heard = [.dialler: [], .accepter: []]
        dues = []
    }

    var form: StreamProtocol? {
        let hasPlainHTTP = dialler.hasPlainHTTP || accepter.hasPlainHTTP
        return .ofConnection(dialler: dialler.form, accepter: accepter.form, hasPlainHTTP: hasPlainHTTP)
    }

    func reported() throws -> [String] { try recorder.lines(now: now) }
}

extension MessageRecorder {
    /// Takes the reported messages, as `1>2 TYPE bytes text`, with `!` for lost ones and `×3` for three that were
    /// counted.
    func lines(now: Instant, all: Bool = false) throws -> [String] {
        var batch: [UInt8] = []
        take(now: now, all: all) { batch += $0 }
        return try batch.withUnsafeBytes { bytes in
            var reader = MessageBatchReader(bytes)
            var lines: [String] = []
            while let entry = try reader.next() {
                let (from, to) = (text(entry.from).suffix(1), text(entry.to).suffix(1))
                let (mark, count) = (entry.header.isLost ? "!" : "", entry.header.count)
                let times = count == 1 ? "" : " ×\(count)"
                lines.append(
                    "\(mark)\(from)>\(to) \(text(entry.type)) \(entry.header.bytes) \(text(entry.text))\(times)"
                )
            }
            return lines
        }
    }

    private func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
}

/// A frame of a client or a server.
private func frame(
    _ text: String,
    from side: MessageStream.Side = .dialler,
    _ opcode: Opcode = .text,
    isFinal: Bool = true
) -> [UInt8] {
    var bytes: [UInt8] = []
    let mask = side == .dialler ? MaskingKey(word: 0x1234_5678) : nil
    Array(text.utf8).withUnsafeBytes {
        FrameEncoder.append(opcode, isFinal: isFinal, payload: $0, mask: mask, to: &bytes)
    }
    return bytes
}

@Suite struct MessageStreamTests {
    private static let hello = #"{"type":"HELLO","from":"é"}"#

    @Test(arguments: [("101 Switching Protocols", StreamProtocol.webSocket), ("404 Not Found", .http)])
    func theAnswerToAnUpgradeDecidesTheProtocol(status: String, expected: StreamProtocol) {
        var talk = Talk()
        for byte in "GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n".utf8 {
            talk.say([byte], .dialler)
            #expect(talk.form == nil)
        }
        talk.say("HTTP/1.1 \(status)\r\nContent-Length: 0\r\n\r\n", .accepter)
        #expect(talk.form == expected)
    }

    @Test func aPlainRequestIsHTTPBeforeItsAnswer() {
        var talk = Talk()
        talk.say("GET / HTTP/1.1\r\nHost: x\r\n\r\n", .dialler)
        #expect(talk.form == .http)
    }

    @Test(arguments: [1, 2, 3, 7, 50, .max])
    func webSocketMessagesAreReportedAndPassUnchanged(pieceBytes: Int) throws {
        var talk = Talk()
        let request = "GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n"
        talk.say(request, .dialler, pieceBytes: pieceBytes)
        let answer = Array("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n".utf8)
        let first = frame("first", from: .accepter)
        talk.say(answer + first, .accepter, pieceBytes: pieceBytes)
        let said =
            frame(Self.hello) + frame("", .ping) + frame("ab", isFinal: false) + frame("!", .pong)
            + frame("cd", .continuation) + frame("\u{1}\u{2}", .binary) + frame("", .close)
        talk.say(said, .dialler, pieceBytes: pieceBytes)
        #expect(talk.heard[.accepter] == Array(request.utf8) + said)
        #expect(talk.heard[.dialler] == answer + first)
        #expect(talk.dues.allSatisfy { $0 == talk.now })
        #expect(talk.dialler.form == .webSocket)
        let expected = [
            "2>1  5 first", "1>2 HELLO \(Self.hello.utf8.count) \(Self.hello)", "1>2  4 abcd", "1>2  2 \u{1}\u{2}",
        ]
        #expect(try talk.reported() == expected)
    }

    @Test(arguments: [1, 30, .max])
    func compressionIsDeclinedForTheServer(pieceBytes: Int) {
        var talk = Talk()
        let request = "GET / HTTP/1.1\r\nHost: x\r\nSec-WebSocket-Extensions: permessage-deflate\r\n\r\n"
        talk.say(request, .dialler, pieceBytes: pieceBytes)
        let expected = "GET / HTTP/1.1\r\nHost: x\r\nSec-WebSocket-Extensionx: permessage-deflate\r\n\r\n"
        #expect(talk.heard[.accepter] == Array(expected.utf8))
    }

    /// The node then sends the message again, where it can be seen and dropped.
    @Test func aMessageInTheOpeningRequestIsHiddenFromTheServer() {
        var talk = Talk()
        talk.say("GET / HTTP/1.1\r\nHost: x\r\nGossip-Message: {}\r\n\r\n", .dialler)
        #expect(talk.heard[.accepter] == Array("GET / HTTP/1.1\r\nHost: x\r\nGossip-Messagx: {}\r\n\r\n".utf8))
    }

    @Test(arguments: [1, 5, .max])
    func wholeMessagesAreDropped(pieceBytes: Int) throws {
        var talk = Talk()
        talk.open()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "HELLO", limit: 2)]), seed: 0)
        let (lost, kept) = (frame(Self.hello), frame(#"{"type":"OTHER"}"#))
        talk.say(lost + kept + frame("", .ping) + lost + lost, .dialler, pieceBytes: pieceBytes)
        #expect(talk.heard[.accepter] == kept + frame("", .ping) + lost)
        #expect(try talk.reported().map { $0.prefix(9) } == ["!1>2 HELL", "1>2 OTHER", "!1>2 HELL", "1>2 HELLO"])
        talk.say(frame(Self.hello, from: .accepter), .accepter)
        #expect(talk.heard[.dialler] == frame(Self.hello, from: .accepter), "the other direction has no such fault")
    }

    @Test func aFaultThatBeginsWithinAMessageSparesIt() throws {
        var talk = Talk()
        talk.open()
        let message = frame(Self.hello)
        talk.say(Array(message.prefix(9)), .dialler)
        talk.forth.apply(LinkImpairment(loss: 1), seed: 0)
        talk.say(Array(message.dropFirst(9)) + message, .dialler)
        #expect(talk.heard[.accepter] == message)
        talk.say(Array(message.prefix(9)), .dialler)
        talk.forth.apply(.none, seed: 0)
        talk.say(Array(message.dropFirst(9)), .dialler)
        #expect(talk.heard[.accepter] == message + message, "a message that was held back is sent when the fault ends")
    }

    @Test func invalidFramesPassUnchanged() {
        var talk = Talk()
        talk.open()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "HELLO")]), seed: 0)
        let odd: [UInt8] = [0x81, 0x85, 1, 2, 3, 4, 5] + [0xFF, 0xFF, 0xFF, 0xFF] + [0x7F, 0, 1]
        talk.say(odd, .dialler, pieceBytes: 4)
        #expect(talk.heard[.accepter] == odd)
    }

    @Test func linesAreReported() throws {
        var talk = Talk()
        talk.say("hello\r\n\r\n{\"type\":\"TX\",\"n\":1}\nun", .dialler, pieceBytes: 4)
        talk.say("finished\n", .dialler)
        #expect(talk.dialler.form == .lines)
        #expect(try talk.reported() == ["1>2  6 hello\r", "1>2 TX 19 {\"type\":\"TX\",\"n\":1}", "1>2  10 unfinished"])
    }

    @Test(arguments: [1, 3, 1_000]) func jsonNeedsNoLineEnd(pieceBytes: Int) throws {
        var talk = Talk()
        let texts = ["{}", #"{"a":"}\"{","b":[{}]}"#, #"["x"]"#, "{\n  \"a\": 1\n}"]
        let lines = ["[info] {hello}", #"{"torn":["#]
        talk.say(texts.joined() + "\r\n" + lines.joined(separator: "\n") + "\n", .dialler, pieceBytes: pieceBytes)
        #expect(try talk.reported() == (texts + lines).map { "1>2  \($0.utf8.count) \($0)" })
    }

    @Test func theEndOfTheStreamEndsAMessage() throws {
        var talk = Talk()
        talk.say("ping", .dialler)
        talk.end(.dialler)
        #expect(try talk.reported() == ["1>2  4 ping"])
        for length in ["", "Content-Length: 2\r\n"] {
            talk = Talk()
            talk.say("GET / HTTP/1.1\r\nHost: x\r\n\r\n", .dialler)
            talk.say("HTTP/1.0 200 OK\r\n\(length)\r\nok", .accepter)
            talk.end(.accepter)
            #expect(try talk.reported() == ["1>2 GET 0 GET /", "2>1 200 2 200 ok"])
        }
    }

    @Test func requestsAndResponsesAreReported() throws {
        var talk = Talk()
        talk.say("POST /blocks HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n{\"type\":\"TX\"}\n", .dialler)
        talk.say("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", .accepter)
        talk.say("HEAD / HTTP/1.1\r\nHost: x\r\n\r\n", .dialler)
        talk.say("HTTP/1.1 404 Not Found\r\nContent-Length: 2\r\n\r\n", .accepter)
        #expect(talk.dialler.form == .http)
        let expected = [
            "1>2 TX 14 POST /blocks {\"type\":\"TX\"}\n", "2>1 200 2 200 ok", "1>2 HEAD 0 HEAD /", "2>1 404 0 404",
        ]
        #expect(try talk.reported() == expected)
    }

    @Test func otherProtocolsShowTheirFirstBytes() throws {
        var talk = Talk()
        talk.say([0x16, 3, 1, 0], .dialler)
        talk.say([UInt8](repeating: 0x41, count: 8), .dialler)
        talk.say([UInt8](repeating: 0, count: 200), .accepter)
        #expect(talk.dialler.form == .bytes)
        #expect(
            try talk.reported() == [
                "1>2  12 \u{16}\u{3}\u{1}\0AAAAAAAA", "2>1  200 " + String(repeating: "\0", count: 192),
            ]
        )
    }

    @Test(arguments: [1, 5, .max], ["", "\n", "\r\n"])
    func linesOfJSONAreDroppedWithTheirEnds(pieceBytes: Int, end: String) throws {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "hello", limit: 2)]), seed: 0)
        let (lost, kept) = (Self.hello + end, #"{"type":"OTHER"}"# + end)
        talk.say([kept, lost, lost, kept, lost, "name? "].joined(), .dialler, pieceBytes: pieceBytes)
        #expect(talk.heard[.accepter] == Array([kept, kept, lost, "name? "].joined().utf8))
        #expect(try talk.reported().map { $0.hasPrefix("!") } == [false, true, true, false, false])
    }

    @Test func aLineIsDroppedWholeOrNotAtAll() {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(drops: [MessageDrop(type: "HELLO")]), seed: 0)
        // The first bytes pass before they tell the protocol, and the last line never ends.
        let said = Self.hello + #"{"torn":"#
        talk.say(said, .dialler, pieceBytes: 2)
        talk.end(.dialler)
        #expect(talk.heard[.accepter] == Array(said.utf8))
    }

    @Test(arguments: [StreamProtocol.webSocket, .lines, .http], [(Int.max, false), (.max, true), (1, false)])
    func aTrapHoldsTheNthMatchingMessage(form: StreamProtocol, way: (pieceBytes: Int, half: Bool)) {
        var talk = Talk()
        if form == .webSocket { talk.open() }
        let messages = ["A", "B", "A", "A"].map { type -> [UInt8] in
            let text = #"{"type":"\#(type)"}"#
            let head = form == .http ? "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 12\r\n\r\n" : ""
            return form == .webSocket ? frame(text) : Array((head + text).utf8)
        }
        talk.traps.arm(Trap(id: 1, type: "a", from: "node-1", to: "node-2", nth: 2, deliversHalf: way.half))
        for trap in [Trap(id: 2, nth: 3), Trap(id: 3, from: "node-2"), Trap(id: 4, to: "node-1")] {
            talk.traps.arm(trap)
        }
        talk.say(Array(messages.joined()), .dialler, pieceBytes: way.pieceBytes)
        let size = messages[0].count
        let delivered = way.pieceBytes == 1 ? size - 1 : way.half ? size / 2 : 0
        let place = 2 * size + delivered
        #expect(talk.heldAt == [1: place, 2: place])
        #expect(talk.heard[.accepter] == Array(messages.joined()))
    }

    @Test(arguments: ["\u{1}", "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"])
    func aTrapWithoutATypeCountsPiecesOfAStream(start: String) {
        var talk = Talk()
        talk.traps.arm(Trap(id: 1, nth: 2))
        for piece in [start, "3\r\none\r\n", "3\r\ntwo\r\n"] { talk.say(piece, .dialler) }
        #expect(talk.heldAt == [1: start.utf8.count + 8])
    }

    @Test func lossWithRetransmissionsStallsWebSocket() {
        var talk = Talk()
        talk.open()
        var impairment = LinkImpairment(loss: 1, drops: [MessageDrop(type: "HELLO")])
        impairment.retransmits = true
        talk.forth.apply(impairment, seed: 1)
        talk.say(frame(Self.hello) + frame("kept"), .dialler)
        #expect(talk.heard[.accepter] == frame("kept"))
        #expect(talk.dues == [.distantFuture])
    }

    @Test func lossStallsAByteStream() {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(loss: 0.5), seed: 1)
        for _ in 0..<20 { talk.say("line\n", .dialler) }
        #expect(talk.heard[.accepter]?.count == 100, "TCP loses nothing")
        let waits = Set(talk.dues.map { $0 - talk.now })
        #expect(waits.isSuperset(of: [.zero, .milliseconds(200)]))
        talk.forth.apply(LinkImpairment(loss: 1), seed: 1)
        talk.say("line\n", .dialler)
        #expect(talk.dues.last == .distantFuture)
    }

    @Test func almostTotalLossStallsAByteStreamForHoursAtMost() {
        var talk = Talk()
        talk.forth.apply(LinkImpairment(loss: 0.999_999), seed: 1)
        for _ in 0..<20 { talk.say("line\n", .dialler) }
        #expect(talk.dues.allSatisfy { $0 - talk.now < .seconds(2 * 3_600) })
    }
}

@Suite struct WireMessageTests {
    @Test func ordersAndReportsAreReadAsTheyAreWritten() throws {
        var faults = Faults()
        try faults.divide(into: [["node-1"], ["node-2"]], silently: true)
        let orders: [WireOrder] = [
            .keepCalls(node: "node-1", pid: 77), .answering(pid: 70_000, call: .max - 1),
            .relay(id: 3, from: "node-1", to: "node-2"), .faults(faults), .sync(request: 3), .end,
            .trap(Trap(id: 1)), .trap(Trap(id: 2, type: "A", from: "node-1", to: "node-2", nth: 3, deliversHalf: true)),
            .holding(pid: 77, call: .max), .release(trap: 2), .receiveCalls(pid: 77), .book(["a": 1]),
            .datagram(route: ["to": 2], [0, 1, 0]), .watched(true), .watched(false),
        ]
        for order in orders { #expect(try WireOrder(parsing: order.bytes) == order) }
        let reports: [WireReport] = [
            .hello(compatibility: 1, pid: 4), .calls(node: "node-1", pid: 77),
            .relaying(id: 1, from: "node-1", to: "node-2"),
            .complete, .synced(request: 9), .closed(id: 1), .speaks(id: 1, .lines), .messages([1, 2, 3]),
            .sprung(trap: 1, from: "node-1", to: "node-2", messageType: "", summary: "message"),
            .call(pid: 70_000, [0, 1]),
            .answering(pid: 7, call: .max),
            .pipes(.piped(pid: 7, members: [1, 3], isReady: true)),
            .pipes(.mistake(pid: 7, problem: "has said nothing", advice: "Flush", isCertain: false)),
            .pipes(.carried(PipeTraffic(messages: 3, staleAnswers: 2, changes: 1))),
            .cannotReceive(pid: 7), .book(["a": 1]), .sendsDatagrams(from: "node-1", to: "node-2", areTyped: true),
            .overflowed(from: "node-1", to: "node-2", count: 3),
            .met(revision: 2, [FaultContact(from: "node-1", to: "node-2", effect: .loss)]),
        ]
        for report in reports { #expect(try WireReport(parsing: report.bytes) == report) }
        let old = try WireReport(parsing: Array(#"{"type":"hello","version":"1","pid":4}"#.utf8))
        #expect(old == .hello(compatibility: nil, pid: 4))
        #expect(try WireReport(parsing: Array(#"{"type":"complete"}"#.utf8)) == .complete)
        #expect(WireOrder.end.bytes == Array(#"{"type":"end"}"#.utf8))
        #expect(throws: DocumentError.self) { try WireOrder(parsing: []) }
        #expect(throws: DocumentError.self) { try WireReport(parsing: Array(#"{"type":"x"}"#.utf8)) }
    }
}
