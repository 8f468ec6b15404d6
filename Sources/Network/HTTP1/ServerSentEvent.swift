/// An event of a `text/event-stream` (WHATWG HTML, section 9.2).
package struct ServerSentEvent: Equatable, Sendable {
    /// The last id that the stream has set, for resuming with `Last-Event-ID`; empty if there is none.
    package var id: String

    /// The kind of event: `message` if the stream names none.
    package var event: String

    /// The lines of data, joined with line feeds.
    package var data: String

    package init(id: String = "", event: String = "message", data: String) {
        self.id = id
        self.event = event
        self.data = data
    }

    /// Appends the event in the format of a stream.
    ///
    /// Traps if the id or the kind contains a line break, or the id a NUL.
    package func serialize(into output: inout [UInt8]) {
        precondition(!id.utf8.contains { $0.endsLine || $0 == 0 }, "an event's id has no line break or NUL")
        precondition(!event.utf8.contains(where: \.endsLine), "an event's kind has no line break")
        if !id.isEmpty { ServerSentEvent.append("id: ", id.utf8[...], to: &output) }
        if event != "message" { ServerSentEvent.append("event: ", event.utf8[...], to: &output) }
        for line in data.utf8.split(omittingEmptySubsequences: false, whereSeparator: \.endsLine) {
            ServerSentEvent.append("data: ", line, to: &output)
        }
        output.append(.lineFeed)
    }

    private static func append(_ name: String, _ value: Substring.UTF8View, to output: inout [UInt8]) {
        output.append(contentsOf: name.utf8)
        output.append(contentsOf: value)
        output.append(.lineFeed)
    }
}

extension UInt8 {
    /// Whether this ends a line of an event stream.
    var endsLine: Bool { self == .lineFeed || self == .carriageReturn }
}

/// An event exceeds the limit of the parser.
package struct ServerSentEventTooLarge: Error, Equatable, Sendable, CustomStringConvertible {
    /// The most bytes that the data of an event and the current line may have together.
    package let limit: Int

    package var description: String { "an event of the stream is larger than the limit of \(limit) bytes" }
}

/// Parses a `text/event-stream` in pieces of any size (WHATWG HTML, section 9.2.6).
///
/// Comments and unknown fields are skipped, as is `retry`: the caller decides when to reconnect.
package struct ServerSentEventParser {
    private let limit: Int
    private var line: [UInt8] = []
    private var data: [UInt8] = []
    private var event = ""
    private var isFirstLine = true
    /// A line feed right behind a carriage return belongs to the same line end.
    private var skipsLineFeed = false

    /// The last id that the stream has set, even if no event followed; empty if none.
    package private(set) var lastID = ""

    package init(limit: Int = 1 << 20) {
        self.limit = limit
    }

    /// Consumes bytes from the front of `input` up to the end of the next event; nil if all are used up.
    package mutating func next(
        _ input: inout UnsafeRawBufferPointer
    ) throws(ServerSentEventTooLarge) -> ServerSentEvent? {
        while let first = input.first {
            if skipsLineFeed, first == .lineFeed {
                _ = input.takeByte()
                skipsLineFeed = false
                continue
            }
            skipsLineFeed = false
            line.append(contentsOf: input.takeFirst(input.firstIndex(where: \.endsLine) ?? input.count))
            guard line.count + data.count <= limit else { throw ServerSentEventTooLarge(limit: limit) }
            guard let end = input.takeByte() else { return nil }
            skipsLineFeed = end == .carriageReturn
            if let event = lineEnded() { return event }
        }
        return nil
    }

    private mutating func lineEnded() -> ServerSentEvent? {
        defer { line.removeAll(keepingCapacity: true) }
        let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]
        if isFirstLine, line.starts(with: byteOrderMark) { line.removeFirst(byteOrderMark.count) }
        isFirstLine = false
        if line.isEmpty { return dispatch() }
        let name = line.prefix { $0 != .colon }
        var value = line.dropFirst(name.count + 1)
        if value.first == .space { value.removeFirst() }
        take(name: name, value: value)
        return nil
    }

    private mutating func take(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
        switch String(decoding: name, as: UTF8.self) {
        case "data":
            data.append(contentsOf: value)
            data.append(.lineFeed)
        case "event":
            event = String(decoding: value, as: UTF8.self)
        case "id" where !value.contains(0):
            lastID = String(decoding: value, as: UTF8.self)
        default:
            break
        }
    }

    /// Returns the event that an empty line ends; nil if it has no data.
    private mutating func dispatch() -> ServerSentEvent? {
        defer {
            event = ""
            data.removeAll()
        }
        if data.isEmpty { return nil }
        return ServerSentEvent(
            id: lastID,
            event: event.isEmpty ? "message" : event,
            data: String(decoding: data.dropLast(), as: UTF8.self)
        )
    }
}
