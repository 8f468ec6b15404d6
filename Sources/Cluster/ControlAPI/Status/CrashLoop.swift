import Basics
import JSON

/// The latest crashes of a node that gets ready each time, and whose present process has not yet outlasted them.
package struct CrashLoop: Equatable, Sendable {
    package let crashes: Int
    /// How long the last process has run.
    package let uptime: Duration

    package init(crashes: Int, uptime: Duration) {
        self.crashes = crashes
        self.uptime = uptime
    }

    /// The predicate of a sentence about the node.
    package var text: String { "crashed \(ReadableText.count(crashes, "time")) after getting ready" }
}

extension [String: CrashLoop] {
    init(_ fields: FieldReader) throws(DocumentError) {
        self = [:]
        for node in fields.names {
            let loop = try fields.object(node)
            self[node] = CrashLoop(
                crashes: try loop.integer("crashes"),
                uptime: .seconds(try loop.double("uptime_seconds", in: 0...3600))
            )
        }
    }

    /// Nil if no node is in a loop.
    var json: JSONValue? {
        var members = JSONObject()
        for (node, loop) in sorted(on: \.key) {
            members[node] = ["crashes": .integer(loop.crashes), "uptime_seconds": .seconds(loop.uptime.seconds)]
        }
        return isEmpty ? nil : .object(members)
    }
}
