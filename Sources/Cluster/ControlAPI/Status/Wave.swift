import Supervision

/// The nodes at which reads have found a value: the body of `POST /v1/waves`, and a member of the event `value`.
///
/// The daemon cannot recognise a value in the messages of an arbitrary program. So `send` reads the nodes, and reports
/// what is new since its previous report.
package struct Wave: Equatable, Sendable {
    package struct Sighting: Equatable, Sendable {
        package private(set) var node: NodeName
        /// The time from the start of the write to the end of the first read that showed the value.
        package private(set) var afterSeconds: Double

        package init(at node: NodeName, afterSeconds: Double) {
            self.node = node
            self.afterSeconds = afterSeconds
        }
    }

    /// A longer value is cut, because each event repeats it.
    private static let maxValueLength = 80

    package private(set) var value: String
    /// The node that has taken the write.
    package private(set) var origin: NodeName
    /// When the write began, in milliseconds since 1970.
    package private(set) var sentMilliseconds: Int
    package var seen: [Sighting] = []

    package init(of value: String, from origin: NodeName, sentMilliseconds: Int) {
        self.value = String(value.prefix(Self.maxValueLength))
        self.origin = origin
        self.sentMilliseconds = sentMilliseconds
    }

    package var sentence: Sentence {
        let news: Sentence =
            seen.isEmpty ? "written to \(node: origin)" : "seen on \(Sentence.few(seen.map { .node($0.node) }))"
        return (Sentence(value) + ": " + news).onOneLine
    }
}

extension Wave: APIDocument {
    package static var blank: Self { Wave(of: "", from: .first, sentMilliseconds: 0) }
    package static var unknownFields: UnknownFields { .checked }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("value", &value, .text)
        fields.required("origin", &origin, .node)
        fields.required("sent_ms", &sentMilliseconds, .largeCount)
        fields.required("seen", &seen, .objects())
        fields.check(seen.count <= AddNodes.maxCount, "seen", expected: "at most \(AddNodes.maxCount) nodes")
        value = String(value.prefix(Self.maxValueLength))
    }
}

extension Wave.Sighting: APIDocument {
    package static var blank: Self { Self(at: .first, afterSeconds: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        let seconds = FieldFormat.seconds(in: 0...Double(APICall.maxSeconds)).described(as: JSONSchema.number)
        fields.required("node", &node, .node)
        fields.required("after_seconds", &afterSeconds, seconds)
    }
}
