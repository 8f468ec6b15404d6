import Basics
import JSON

/// The nodes at which reads have found a value: the body of `POST /v1/waves`, and a member of the event `value`.
///
/// The daemon cannot recognise a value in the messages of an arbitrary program. So `send` reads the nodes, and reports
/// what is new since its previous report.
package struct Wave: Equatable, Sendable {
    package struct Sighting: Equatable, Sendable {
        package let node: String
        /// The time from the start of the write to the end of the first read that showed the value.
        package let afterSeconds: Double

        package init(at node: String, afterSeconds: Double) {
            self.node = node
            self.afterSeconds = afterSeconds
        }
    }

    /// A longer value is cut, because each event repeats it.
    private static let maxValueLength = 80

    package let value: String
    /// The node that has taken the write.
    package let origin: String
    /// When the write began, in milliseconds since 1970.
    package let sentMilliseconds: Int
    package var seen: [Sighting] = []

    package init(of value: String, from origin: String, sentMilliseconds: Int) {
        self.value = String(value.prefix(Self.maxValueLength))
        self.origin = origin
        self.sentMilliseconds = sentMilliseconds
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        try fields.expect(["value", "origin", "sent_ms", "seen"])
        let sent = try fields.integer("sent_ms", in: 0...Int.max)
        self.init(of: try fields.string("value"), from: try fields.string("origin"), sentMilliseconds: sent)
        for one in try fields.objects("seen") {
            let seconds = try one.double("after_seconds", in: 0...Double(APICall.maxSeconds))
            seen.append(Sighting(at: try one.string("node"), afterSeconds: seconds))
        }
        if seen.count > AddNodes.maxCount { throw fields.bad("seen", "at most \(AddNodes.maxCount) nodes") }
    }

    package var json: JSONValue {
        [
            "value": .string(value), "origin": .string(origin), "sent_ms": .integer(sentMilliseconds),
            "seen": .array(seen.map { ["node": .string($0.node), "after_seconds": .seconds($0.afterSeconds)] }),
        ]
    }

    package var sentence: String {
        let news = seen.isEmpty ? "written to \(origin)" : "seen on \(ReadableText.few(seen.map(\.node)))"
        return ReadableText.onOneLine("\(value): \(news)")
    }
}
