import Basics
import ClusterConfig
import JSON
import Supervision

// Maelstrom's nodes write one JSON object a line: `{"src": "n0", "dest": "n1", "body": {"type": …}}`. This target decides
// what such a line means. docs/reference/maelstrom.md describes the protocol.
//
//     Envelope     finds the sender, the receiver and the body of a line, or the Mistake in it
//     ReplyShape   the members that a reply has to have
//     Greeting     the messages with which a node starts: `init`, and for a broadcast `topology`
//     Services     the key-value stores and the clock that nodes can ask
//
// PipeCarrier in the wire process carries the lines, a MaelstromClient asks a node, and HuntModel/Workloads has the requests.

/// Somebody who sends and receives messages.
package enum Party: Hashable, Sendable {
    /// The number is the supervisor's: 1 for node-1.
    case node(NodeName)
    case client(Int)
    case service(Service)

    package var isClient: Bool { if case .client = self { true } else { false } }
}

package enum MaelstromLimits {
    package static let lineBytes = 8 << 20
    /// Some serialisers write a key twice, and Maelstrom accepts that.
    package static let json = JSONLimits(bytes: lineBytes, depth: 256, entries: lineBytes, allowsDuplicateKeys: true)
    /// The most bytes of all messages that are on their way, or that nodes have not read yet.
    package static let waitingBytes = 128 << 20
    /// How long a client waits for a reply.
    package static let replyTime: Duration = .seconds(5)
    /// How long a node may take to answer each message of its ``Greeting``.
    package static let greetingTime: Duration = .seconds(10)
}

/// A message that a node has written.
package struct Envelope: Equatable {
    /// A node may name another sender, as when it forwards a client's request to the leader.
    package let source: Party
    package let destination: Party
    /// Where the body is in the line.
    package let body: Range<Int>

    /// - Parameter tape: reused from line to line. Its limits are ``MaelstromLimits/json``.
    package init(_ line: UnsafeRawBufferPointer, _ plan: MaelstromPlan, using tape: inout JSONTape) throws(Mistake) {
        let root: JSONEntry
        do {
            root = try tape.parse(line)
        } catch {
            throw .notJSON(line, error)
        }
        guard let members = tape.members(of: root) else { throw .logLine(line) }
        var (source, destination, body): (JSONEntry?, JSONEntry?, JSONEntry?)
        var stranger: JSONEntry?
        for (key, value) in members {
            if tape.isString(key, "src") {
                source = value
            } else if tape.isString(key, "dest") {
                destination = value
            } else if tape.isString(key, "body") {
                body = value
            } else if !tape.isString(key, "id") {
                stranger = key
            }
        }
        guard let source, let destination, let body else {
            throw .envelope(line, flaw: "without \(source == nil ? "src" : destination == nil ? "dest" : "body")")
        }
        if let name = stranger.flatMap(tape.string) {
            throw .envelope(line, flaw: "with \(Mistake.quote(name.utf8)) outside its body")
        }
        guard body.kind == .object else { throw .envelope(line, flaw: "whose `body` is not a JSON object") }
        guard let from = tape.withString(of: source, plan.party) ?? nil else { throw .unknownSource(line) }
        guard let to = tape.withString(of: destination, plan.party) ?? nil else { throw .unknownDestination(line) }
        (self.source, self.destination, self.body) = (from, to, body.range)
    }
}

extension MaelstromPlan {
    /// Appends a message as a node reads it, with its line end.
    package func write(
        _ body: UnsafeRawBufferPointer,
        numbered id: Int,
        from source: Party,
        to destination: Party,
        into line: inout [UInt8]
    ) {
        line.append(literal: #"{"id":"#)
        line += String(id).utf8
        line.append(literal: #","src":""#)
        line += name(of: source).utf8
        line.append(literal: #"","dest":""#)
        line += name(of: destination).utf8
        line.append(literal: #"","body":"#)
        line += body
        line.append(literal: "}\n")
    }

    package func name(of party: Party) -> String {
        switch party {
        case .node(let node): id(of: node)
        case .client(let number): "c\(number)"
        case .service(let service): service.rawValue
        }
    }

    fileprivate func party(named name: UnsafeRawBufferPointer) -> Party? {
        let digits = name.dropFirst()
        guard (1...15).contains(digits.count),
            digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) })
        else {
            return Service(rawValue: String(decoding: name, as: UTF8.self)).map(Party.service)
        }
        let number = digits.reduce(0) { 10 * $0 + Int($1 - UInt8(ascii: "0")) }
        if name[0] == UInt8(ascii: "c") { return .client(number) }
        return name[0] == UInt8(ascii: "n") && number >= firstID ? .node(NodeName(number + 1 - firstID)) : nil
    }

    /// Draws the time that one message takes.
    package func drawLatency(using random: inout SeededGenerator) -> Duration {
        switch distribution {
        case .constant: latency
        case .uniform: latency * Double.random(in: 0..<2, using: &random)
        case .exponential: latency * random.exponential()
        }
    }
}

extension SeededGenerator {
    /// Draws from the exponential distribution with the mean 1.
    ///
    /// Uses von Neumann's method (Knuth, TAOCP 2, section 3.4.1), because this module cannot import `log`.
    fileprivate mutating func exponential() -> Double {
        var rounds = 0.0
        while true {
            let first = Double.random(in: 0..<1, using: &self)
            var (last, length) = (first, 1)
            while case let next = Double.random(in: 0..<1, using: &self), next < last {
                (last, length) = (next, length + 1)
            }
            if !length.isMultiple(of: 2) { return rounds + first }
            rounds += 1
        }
    }
}

extension JSONValue {
    package var integer: Int? { number?.integer.map(Int.init) }

    /// The value with the members of its objects in order of their names, so that equal values have equal texts.
    package var normalised: JSONValue {
        switch self {
        case .array(let elements): .array(elements.map(\.normalised))
        case .object(let object):
            .object(
                JSONObject(
                    uniqueMembers: object.members.sorted { $0.key < $1.key }.map {
                        .init(key: $0.key, value: $0.value.normalised)
                    }
                )
            )
        case .null, .bool, .number, .string: self
        }
    }
}
