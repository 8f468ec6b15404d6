import Basics
import JSON

/// A way in which a program has broken Maelstrom's protocol, in words for somebody who is writing their first node.
package struct Mistake: Error, Equatable, Sendable {
    private static let maxQuoteLength = 200

    /// The sentence without its subject, which is the node: `has written a line that is not JSON: …`.
    package let problem: String
    package let advice: String

    package init(_ problem: String, advice: String) {
        (self.problem, self.advice) = (problem, advice)
    }

    /// Returns the beginning of a program's text, fit for a terminal.
    package static func quote(_ bytes: some Collection<UInt8>) -> String {
        let text = ReadableText.onOneLine(String(decoding: bytes.prefix(maxQuoteLength), as: UTF8.self))
        return bytes.count > maxQuoteLength ? text + "…" : text
    }
}

// MARK: Lines

extension Mistake {
    private static let flushing = "In Python: print(json.dumps(message), flush=True)"

    static func logLine(_ line: UnsafeRawBufferPointer) -> Mistake {
        Mistake(
            "has written a line to standard output that is not a message: \(quote(line))",
            advice: "Standard output is only for messages. Write your log to standard error"
        )
    }

    static func notJSON(_ line: UnsafeRawBufferPointer, _ error: JSONError) -> Mistake {
        guard line.first(where: { $0 > UInt8(ascii: " ") }) == UInt8(ascii: "{") else { return logLine(line) }
        switch error {
        case .trailingBytes:
            return Mistake(
                "has written extra text after a message, on the same line: \(quote(line))",
                advice:
                    "End each message with \\n. If several threads write, "
                    + "make each thread hold a lock until its line is complete"
            )
        case .unexpectedEnd:
            return Mistake(
                "has ended a line in the middle of a message: \(quote(line))",
                advice: "Write each message on one line, without indentation"
            )
        default:
            return Mistake(
                "has written a line that is not JSON (\(error.description(in: Array(line)))): \(quote(line))",
                advice: "Use a JSON library to write each message, and write your log to standard error"
            )
        }
    }

    package static func unfinished(_ line: [UInt8]) -> Mistake {
        Mistake(
            "has written \(quote(line)) without a line end, and is now waiting",
            advice: "End each message with \\n, then flush standard output. \(flushing)"
        )
    }

    package static func tooLong(_ start: [UInt8]) -> Mistake {
        Mistake(
            "has written a line of more than \(ReadableText.byteCount(MaelstromLimits.lineBytes)): \(quote(start))",
            advice: "End each message with \\n, and split large ones"
        )
    }

    /// - Parameter receiver: the one for whom most is waiting; nil if most is still under way, because of the latency.
    package static func flood(of receiver: String?) -> Mistake {
        let limit = ReadableText.byteCount(MaelstromLimits.waitingBytes)
        return Mistake(
            "sends faster than \(receiver.map { "\($0) reads" } ?? "the network delivers"): \(limit) of messages are waiting, and further ones are lost",
            advice:
                "Check whether the nodes keep forwarding messages that they have already seen"
                + (receiver.map { ", or whether \($0) has stopped reading its input" } ?? "")
        )
    }

    package static let closedOutput = Mistake(
        "has closed or redirected its standard output",
        advice: "Standard output carries the messages, so it has to stay open. Write your log to standard error"
    )
}

// MARK: Envelopes

extension Mistake {
    static func envelope(_ line: UnsafeRawBufferPointer, flaw: String) -> Mistake {
        Mistake(
            "has written a message \(flaw): \(quote(line))",
            advice:
                #"A message looks like this: {"src": "n0", "dest": "c1", "body": {"type": "init_ok", "in_reply_to": 1}}"#
        )
    }

    package static func unknownSource(_ line: UnsafeRawBufferPointer) -> Mistake {
        Mistake(
            "has written a message whose `src` is not a known node: \(quote(line))",
            advice: "Send nothing before the `init` message arrives, and use its `node_id` as `src`"
        )
    }

    package static func serviceAsSource(_ line: UnsafeRawBufferPointer) -> Mistake {
        Mistake(
            "has written a message whose `src` is a service: \(quote(line))",
            advice: "Use the `node_id` from the `init` message as `src`"
        )
    }

    package static func unknownDestination(_ line: UnsafeRawBufferPointer) -> Mistake {
        let services = ReadableText.list(Service.allCases.map(\.rawValue))
        return Mistake(
            "has written a message whose `dest` is not a known node, client or service: \(quote(line))",
            advice:
                "In a reply, set `dest` to the `src` of the request. "
                + "The names of the nodes are in the field `node_ids` of the `init` message. "
                + "The services are \(services)"
        )
    }
}

// MARK: Replies

extension Mistake {
    /// - Parameter evidence: what else is known, as the end of the sentence.
    package static func silence(after request: String, _ evidence: String) -> Mistake {
        Mistake(
            "has not answered the request `\(request)`\(evidence)",
            advice: "Reply with \(request)_ok, and flush standard output after each message. \(flushing)"
        )
    }

    package static func wrongReference(in reply: JSONValue, to request: String, numbered id: Int) -> Mistake {
        let found = reply["in_reply_to"].map { "has in_reply_to \(quote($0.bytes()))" } ?? "lacks in_reply_to"
        return Mistake(
            "has answered the `\(request)` request with msg_id \(id), but the reply \(found): \(quote(reply.bytes()))",
            advice: "Copy the request's msg_id into in_reply_to, in the body of the reply"
        )
    }

    /// - Parameter flaw: the end of `a reply that …`.
    package static func wrongReply(_ reply: JSONValue, to request: String, flaw: String, advice: String) -> Mistake {
        Mistake(
            "has answered the request `\(request)` with a reply that \(flaw): \(quote(reply.bytes()))",
            advice: advice
        )
    }

    package static func wrongType(of reply: JSONValue, to request: String) -> Mistake {
        let advice =
            reply["type"] == "error"
            ? "Every node needs a handler for \(request) that answers \(request)_ok, even if it ignores the content"
            : "Give the reply the type \(request)_ok"
        return wrongReply(reply, to: request, flaw: "does not have the type `\(request)_ok`", advice: advice)
    }
}
