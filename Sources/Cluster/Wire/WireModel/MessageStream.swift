import Basics
import ControlAPI
import HTTP1
import JSON
import WebSocket

// The wire's model decides what happens to the bytes between two programs, and makes no system calls.
//
//     MessageStream     splits one direction of a connection into messages, with WebSocketStream, TextBoundary,
//                       LengthFraming or RESPFraming
//     DatagramQueue     does the same job for the datagrams from one node to another
//     StreamContext     gives both the time, and the three parts that they share:
//       LinkDirection     the faults from one node to another; its LinkConditions decide about loss and delay
//                         and its NetworkPath, with an Uplink and a Downlink, about the time that the network takes
//       ArmedTraps        the traps that wait for a message
//       MessageRecorder   gathers the reports for the daemon
//     TCPSender         paces a MessageStream on a slow link with a CongestionWindow, and repairs its losses
//     Outage            tells from a program's SocketTimeouts when TCP would give up on a dead link
//     TypeMember        finds the type of a JSON message, and EmbeddedText the words in a binary one
//     Repetitions       finds and slows an endless loop of transactions
//     NameQuery         reads a question to a name server, and writes the answer
//     WireOrder         what the daemon tells the wire process; a WireReport is what comes back

/// Finds the messages in one direction of a connection, reports them, and applies the link's faults.
///
/// The programs know nothing of the supervisor, so the stream guesses their protocol, and forwards unchanged whatever it
/// does not understand. Only WebSocket loses whole messages by chance. In other protocols a gap could corrupt all that
/// follows, so a loss stalls the bytes, as it does in TCP. JSON can still be dropped by their type.
package struct MessageStream {
    /// The program that has dialled, or the one that has accepted.
    package enum Side: Sendable {
        case dialler
        case accepter
    }

    package typealias Send = (UnsafeRawBufferPointer, Instant, TrappedMessage?) -> Void

    /// The longest message that is held back until its end, to decide about it as a whole. A longer one is decided
    /// about by its beginning.
    private static let maxHeldBytes = 4 << 20

    package let side: Side
    /// Nil until the first bytes have arrived.
    package private(set) var form: StreamProtocol?
    /// The method of the latest request; only with HTTP.
    private var requestMethod = "GET"
    /// Whether the head of the first request has ended.
    private var hasRequest = false
    /// Whether this stream has carried an HTTP request or response that is not part of a WebSocket handshake.
    package private(set) var hasPlainHTTP = false
    /// The fields that the accepter must not see in the head of the first request: the offer to compress, because the
    /// supervisor could not read the messages, and HANDSHAKE, which the node then sends where it can be shown or dropped.
    private var hiddenFields = [HiddenField("Sec-WebSocket-Extensions"), HiddenField(FirstMessage.field)]
    private var frames: WebSocketStream
    private var requests: HTTPRequestParser
    private var responses: HTTPResponseParser
    /// The first bytes, while there are too few to tell the protocol.
    private var opening: [UInt8] = []
    /// The current HTTP message or line.
    private var text = MessageText()
    private var boundary = TextBoundary()
    private var lengths: LengthFraming?
    private var commands: RESPFraming
    /// `POST /handshake`, or the status; only with HTTP.
    private var title = ""
    private var isChunked = false
    /// Whether the last line was dropped. JSON ends at its bracket, and its line end must not arrive alone.
    private var followsLostLine = false
    /// The bytes of a message that is held back.
    private var held: [UInt8] = []
    private var unitFate = UnitFate.passes
    package var repetitions = Repetitions()

    private enum UnitFate {
        case passes
        /// Held back until the message is complete.
        case isHeld
        /// The rest is dropped, like the beginning.
        case isLost
    }

    package init(_ side: Side) {
        self.side = side
        // Generous, because the programs decide what is too long.
        let limits = HTTPLimits(headBytes: 64 << 10, fields: 256, targetBytes: 32 << 10, bodyBytes: .max)
        frames = WebSocketStream(sender: side == .dialler ? .client : .server)
        commands = RESPFraming(isClient: side == .dialler)
        requests = HTTPRequestParser(limits: limits)
        responses = HTTPResponseParser(limits: limits)
    }

    /// Handles the next bytes.
    ///
    /// - Parameters:
    ///   - opposite: the other program's stream, whose protocol depends on the requests and responses in this one.
    ///   - send: called with what the other program gets, and when. The pieces are in order, even if a later one is due
    ///     earlier. A piece with a ``TrappedMessage`` also waits for the release of its traps, and may be empty.
    package mutating func receive(
        _ bytes: UnsafeMutableRawBufferPointer,
        _ context: StreamContext,
        opposite: inout MessageStream,
        send: Send
    ) {
        if form == .webSocket { return receiveFrames(bytes, context, send) }
        let arrival = context.arrival(ofBytes: bytes.count)
        let delayed = context.arriving(at: arrival)
        if form == nil { open(with: UnsafeRawBufferPointer(bytes), delayed) }
        if form == .http, side == .dialler, !hasRequest { hideFields(in: bytes) }
        let frameBytes = receiveStream(UnsafeRawBufferPointer(bytes), delayed, arrival, send)
        if form == .http, side == .dialler {
            opposite.form = opposite.form ?? .http
            opposite.responses.requestSent(method: requestMethod)
        }
        if form == .resp, opposite.form == nil, opposite.opening.isEmpty { opposite.form = .resp }
        guard form == .webSocket else { return }
        // The first frames may come together with the response that accepts the upgrade.
        receiveFrames(UnsafeMutableRawBufferPointer(rebasing: bytes.suffix(frameBytes)), context, send)
        if form == .webSocket { opposite.form = .webSocket }
    }

    /// Reports the message that the end of the stream completes: text without a line end, or a response without a length.
    /// A trap that it springs holds the end of the stream.
    package mutating func end(_ context: StreamContext, send: Send) {
        let arrival = context.link.latestArrival(now: context.now)
        let context = context.arriving(at: arrival)
        if form == nil, !opening.isEmpty { begin(with: opening, context) }
        var decision = Decision.passes(nil)
        if form == .bytes, !opening.isEmpty { decision = count(.empty, context) }
        if form == .lines { decision = endLine(context) }
        if form == .http, side == .accepter { decision = endHTTP(type: title, context) }
        if case .passes(let caught) = decision { release(send, arrival, caught) }
    }

    // MARK: Byte streams

    /// What happens to the bytes of a stream that were just read, together with those that are held back.
    private enum Decision {
        /// They go on, or into the traps that their message has sprung.
        case passes(TrappedMessage?)
        case isHeld
        case isLost
    }

    /// Forwards bytes message by message, and returns how many are left behind an upgrade to WebSocket.
    private mutating func receiveStream(
        _ bytes: UnsafeRawBufferPointer,
        _ context: StreamContext,
        _ arrival: Instant,
        _ send: Send
    ) -> Int {
        var rest = bytes
        var passing = JoinedPieces()
        while !rest.isEmpty, form != .webSocket {
            let unread = rest
            let decision = read(&rest, context)
            let piece = UnsafeRawBufferPointer(rebasing: unread[..<(unread.count - rest.count)])
            switch decision {
            case .passes(nil) where held.isEmpty: passing.append(piece, arrival, send)
            case .passes(let caught):
                passing.flush(send)
                held.append(contentsOf: piece)
                release(send, arrival, caught)
            case .isHeld: held.append(contentsOf: piece)
            case .isLost: held = []
            }
        }
        passing.flush(send)
        return rest.count
    }

    /// Consumes bytes up to the end of a message or an upgrade, or else all of them.
    private mutating func read(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext) -> Decision {
        switch form {
        case nil: opening.append(contentsOf: rest)
        case .lines: return readLine(&rest, context)
        case .http:
            do throws(HTTPError) {
                return side == .dialler ? try readRequest(&rest, context) : try readResponse(&rest, context)
            } catch {
                // It only looked like HTTP.
                form = .bytes
            }
        case .framedJSON, .resp:
            let unread = rest
            do throws(BrokenFraming) {
                return form == .resp ? try readCommand(&rest, context) : try readFrame(&rest, context)
            } catch {
                (form, rest) = (.bytes, .empty)
                return count(unread, context)
            }
        case .bytes, .webSocket: return count(exchange(&rest, with: .empty), context)
        }
        rest = .empty
        return .passes(nil)
    }

    /// Reports a piece of an unknown protocol. The first one includes the opening.
    private mutating func count(_ piece: UnsafeRawBufferPointer, _ context: StreamContext) -> Decision {
        let byteCount = opening.count + piece.count
        func pass(_ start: UnsafeRawBufferPointer) -> Decision {
            context.report(binary: start, ofBytes: byteCount)
            return .passes(context.springTraps(type: .empty, summary: start.summary(ofBytes: byteCount, isText: false)))
        }
        if opening.isEmpty { return pass(piece) }
        return (exchange(&opening, with: []) + piece.prefix(MessageBatch.maxBinaryBytes)).withUnsafeBytes(pass)
    }

    /// Settles the protocol if the opening and these bytes are enough to tell it.
    private mutating func open(with bytes: UnsafeRawBufferPointer, _ context: StreamContext) {
        let start = opening + Array(bytes.prefix(Self.sniffedBytes - opening.count))
        // A method and " /" tell a request. A shorter message must not wait for bytes that may never come.
        let isEnough = start.count >= Self.maxMethodLength + 2 || start.contains(where: "\n}]".utf8.contains)
        // Many programs write a length on its own.
        if LengthFraming(start: start) != nil || isEnough && !LengthFraming.mayBegin(with: start) {
            begin(with: start, context)
        }
    }

    private mutating func begin(with start: [UInt8], _ context: StreamContext) {
        lengths = LengthFraming(start: start)
        form = lengths == nil ? Self.form(of: start, from: side) : .framedJSON
        if form == .bytes || opening.isEmpty { return }
        // The opening ends no message and is already forwarded, so there is nothing to decide.
        exchange(&opening, with: []).withUnsafeBytes { start in
            var rest = start
            _ = read(&rest, context)
        }
        unitFate = .passes
    }

    /// How many of the first bytes have to be text.
    private static let sniffedBytes = 64
    /// The longest method of a request: `OPTIONS`.
    private static let maxMethodLength = 7

    /// Guesses the protocol from the first bytes.
    private static func form(of start: [UInt8], from side: Side) -> StreamProtocol {
        if side == .dialler, RESPFraming.begins(start) { return .resp }
        let isText = start.allSatisfy { $0 >= 0x20 || $0 == 0x0A || $0 == 0x0D || $0 == 0x09 }
        guard isText else { return .bytes }
        let method = start.prefix { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) }
        let isRequest =
            (3...maxMethodLength).contains(method.count) && start.dropFirst(method.count).starts(with: " /".utf8)
        return side == .dialler && isRequest ? .http : .lines
    }

    private mutating func readLine(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext) -> Decision {
        if text.byteCount == 0 { unitFate = context.link.dropsByType ? .isHeld : .passes }
        guard let last = boundary.end(in: rest) else {
            text.append(exchange(&rest, with: .empty))
            if text.isBlank { return followsLostLine ? .isLost : .passes(nil) }
            // Only JSON has a type. Other text may be a prompt, whose line does not end before it is answered.
            if !boundary.isInJSON || held.count > Self.maxHeldBytes { unitFate = .passes }
            return unitFate == .isHeld ? .isHeld : .passes(nil)
        }
        let end = rest[last] == UInt8(ascii: "\n") ? last : last + 1
        text.append(UnsafeRawBufferPointer(rebasing: rest[..<end]))
        rest = UnsafeRawBufferPointer(rebasing: rest[(last + 1)...])
        return endLine(context)
    }

    private mutating func endLine(_ context: StreamContext) -> Decision {
        defer { text.removeAll() }
        if text.isBlank { return exchange(&followsLostLine, with: false) ? .isLost : .passes(nil) }
        let isLost = unitFate == .isHeld && context.link.drops(text)
        followsLostLine = isLost
        context.report(text, isLost: isLost)
        return isLost ? .isLost : .passes(context.springTraps(text))
    }

    private mutating func readFrame(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext)
        throws(BrokenFraming)
        -> Decision
    {
        if lengths?.isBetweenMessages == true { unitFate = context.link.dropsByType ? .isHeld : .passes }
        if held.count > Self.maxHeldBytes { unitFate = .passes }
        guard try lengths?.read(&rest, into: &text) == true else { return unitFate == .isHeld ? .isHeld : .passes(nil) }
        defer { text.removeAll() }
        let isLost = unitFate == .isHeld && context.link.drops(text)
        context.report(text, isLost: isLost)
        return isLost ? .isLost : .passes(context.springTraps(text))
    }

    private mutating func readCommand(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext)
        throws(BrokenFraming)
        -> Decision
    {
        guard try commands.read(&rest, into: &text) else { return .passes(nil) }
        defer { text.removeAll() }
        return commands.type(of: text).withUnsafeBytes { type in
            text.bytes.withUnsafeBytes { context.report($0, type: type, ofBytes: text.byteCount) }
            return .passes(context.springTraps(type: type, summary: text.summary))
        }
    }

    private mutating func readRequest(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext) throws(HTTPError)
        -> Decision
    {
        while let event = try requests.next(&rest) {
            switch event {
            case .head(let head):
                hasRequest = true
                requestMethod = head.method
                beginHTTP(title: head.fields["Upgrade"] == nil ? "\(head.method) \(head.target)" : "", head.fields)
            case .body(let piece): text.append(piece)
            case .end: return endHTTP(type: requestMethod, context)
            }
        }
        rest = .empty
        return continueHTTP(context)
    }

    private mutating func readResponse(_ rest: inout UnsafeRawBufferPointer, _ context: StreamContext) throws(HTTPError)
        -> Decision
    {
        while let event = try responses.next(&rest) {
            switch event {
            case .head(let head) where head.status == 101:
                form = .webSocket
                return .passes(nil)
            case .head(let head): beginHTTP(title: "\(head.status)", head.fields)
            case .body(let piece): text.append(piece)
            case .end: return endHTTP(type: title, context)
            }
        }
        rest = .empty
        return continueHTTP(context)
    }

    /// - Parameter title: empty for a request that begins WebSocket, which is not reported.
    private mutating func beginHTTP(title: String, _ fields: HTTPFields) {
        self.title = title
        if !title.isEmpty { hasPlainHTTP = true }
        isChunked = fields["Transfer-Encoding"] != nil
        text.removeAll()
    }

    /// Lets traps count a piece of a chunked body: programs such as etcd send all their messages in one that never ends.
    private func continueHTTP(_ context: StreamContext) -> Decision {
        guard isChunked, !title.isEmpty, text.byteCount > 0 else { return .passes(nil) }
        let noun = side == .dialler ? "request" : "response"
        return .passes(context.springTraps(type: .empty, summary: "piece of an HTTP \(noun) (\(title.prefix(40)))"))
    }

    /// Reports a request or response with the type of its body, or else with its method or status.
    private mutating func endHTTP(type: String, _ context: StreamContext) -> Decision {
        if title.isEmpty { return .passes(nil) }
        // Other members than `type` do not count here, because filters and saved stories name such messages by method.
        let type = text.bytes.withUnsafeBytes { JSONPeek.string("type", in: $0).map(Array.init) } ?? Array(type.utf8)
        let whole = Array(title.utf8) + (text.bytes.isEmpty ? [] : [UInt8(ascii: " ")]) + text.bytes
        whole.withUnsafeBytes { whole in
            type.withUnsafeBytes { context.report(whole, type: $0, ofBytes: text.byteCount) }
        }
        title = ""
        return .passes(type.withUnsafeBytes { context.springTraps(type: $0, summary: text.summary) })
    }

    private mutating func hideFields(in bytes: UnsafeMutableRawBufferPointer) {
        for index in hiddenFields.indices { hiddenFields[index].hide(in: bytes) }
    }

    // MARK: WebSocket

    private mutating func receiveFrames(_ bytes: UnsafeMutableRawBufferPointer, _ context: StreamContext, _ send: Send)
    {
        var rest = bytes
        var passing = JoinedPieces()
        while !rest.isEmpty {
            let unread = rest
            do throws(WebSocketError) {
                decide(try frames.next(&rest), context, &passing, send)
            } catch {
                // Not WebSocket after all, or an extension that we do not know.
                passing.flush(send)
                form = .bytes
                let arrival = context.arrival(ofBytes: unread.count)
                release(send, arrival)
                return send(UnsafeRawBufferPointer(unread), arrival, nil)
            }
        }
        passing.flush(send)
    }

    /// Gives a WebSocket message its fate: forwards, holds or drops each of its pieces, and reports it after the last.
    ///
    /// Holding costs a copy, so a message is held only if it may be dropped. The first piece settles that, because half
    /// a frame cannot be taken back. Control frames are never dropped.
    private mutating func decide(
        _ piece: WebSocketStream.Piece,
        _ context: StreamContext,
        _ passing: inout JoinedPieces,
        _ send: Send
    ) {
        let (link, now) = (context.link, context.now)
        if piece.isFirst { unitFate = link.losesMessages || repetitions.isSlowed ? .isHeld : .passes }
        let endsMessage = piece.isLast && frames.isMessage
        let repetition = endsMessage ? countMessage(now: now) : .passes
        var arrival = now
        switch unitFate {
        case .passes:
            arrival = context.arrival(ofBytes: piece.bytes.count)
            if endsMessage, let caught = context.springTraps(frames.text) {
                passing.flush(send)
                held.append(contentsOf: piece.bytes)
                release(send, arrival, caught)
            } else {
                passing.append(UnsafeRawBufferPointer(piece.bytes), arrival, send)
            }
        case .isHeld:
            held.append(contentsOf: piece.bytes)
            guard piece.isLast || held.count > Self.maxHeldBytes else { return }
            if repetition == .isDropped || frames.isMessage && link.loses(frames.text) {
                held = []
                unitFate = .isLost
            } else {
                arrival = context.arrival(ofBytes: held.count)
                if case .waits(let end) = repetition { arrival = max(arrival, end) }
                passing.flush(send)
                release(send, arrival, endsMessage ? context.springTraps(frames.text) : nil)
                unitFate = .passes
            }
        case .isLost: break
        }
        if endsMessage { context.report(frames.text, isLost: unitFate == .isLost, arrival: arrival) }
    }

    private mutating func countMessage(now: Instant) -> Repetitions.Fate {
        let message = frames.text
        // Long messages may differ behind the part that is kept.
        guard message.bytes.count == message.byteCount else { return .passes }
        return message.bytes.withUnsafeBytes { repetitions.sent($0, now: now) }
    }

    /// Sends what was held back.
    private mutating func release(_ send: Send, _ arrival: Instant, _ caught: TrappedMessage? = nil) {
        if held.isEmpty, caught == nil { return }
        let half = caught?.traps.contains(where: \.deliversHalf) == true ? held.count / 2 : 0
        held.withUnsafeBytes { bytes in
            if half > 0 { send(UnsafeRawBufferPointer(rebasing: bytes[..<half]), arrival, nil) }
            send(UnsafeRawBufferPointer(rebasing: bytes[half...]), arrival, caught)
        }
        held.removeAll(keepingCapacity: held.capacity <= 64 << 10)
    }
}

/// Renames a header field on its way, so that the receiver does not see it. The head keeps its length, and may arrive in any
/// pieces.
private struct HiddenField {
    /// The name in lower case, after the end of the line before it.
    private let name: [UInt8]
    /// How much of ``name`` the latest bytes match.
    private var matchedCount = 0

    init(_ name: String) {
        self.name = Array("\n\(name.lowercased())".utf8)
    }

    mutating func hide(in bytes: UnsafeMutableRawBufferPointer) {
        for (index, byte) in bytes.enumerated() {
            if byte == name[0] {
                matchedCount = 1
            } else {
                matchedCount = matchedCount > 0 && byte | 0x20 == name[matchedCount] ? matchedCount + 1 : 0
            }
            guard matchedCount == name.count else { continue }
            bytes[index] = UInt8(ascii: "x")
            matchedCount = 0
        }
    }
}

/// Joins adjacent pieces that arrive at the same time, because sending each of them would cost a system call.
private struct JoinedPieces {
    private var bytes = UnsafeRawBufferPointer.empty
    private var arrival = Instant.origin

    mutating func append(_ piece: UnsafeRawBufferPointer, _ arrival: Instant, _ send: MessageStream.Send) {
        if let start = bytes.baseAddress, start + bytes.count == piece.baseAddress, arrival == self.arrival {
            bytes = UnsafeRawBufferPointer(start: start, count: bytes.count + piece.count)
        } else {
            flush(send)
            (bytes, self.arrival) = (piece, arrival)
        }
    }

    mutating func flush(_ send: MessageStream.Send) {
        if !bytes.isEmpty { send(bytes, arrival, nil) }
        bytes = .empty
    }
}
