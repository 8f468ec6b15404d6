import Basics
import JSON
import Supervision

/// The latest crashes of a node that gets ready each time, and whose present process has not yet outlasted them.
package struct CrashLoop: Equatable, Sendable {
    package private(set) var crashes: Int
    /// How long the last process has run.
    package private(set) var uptime: Duration

    package init(crashes: Int, uptime: Duration) {
        self.crashes = crashes
        self.uptime = uptime
    }

    /// The predicate of a sentence about the node.
    package var text: String { "crashed \(ReadableText.count(crashes, "time")) after getting ready" }
}

extension CrashLoop: APIDocument {
    package static var blank: Self { CrashLoop(crashes: 0, uptime: .zero) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("crashes", &crashes, .count)
        fields.required("uptime_seconds", &uptime, .duration(.seconds(in: 0...3600)))
    }
}

extension FieldFormat<[NodeName: CrashLoop]> {
    /// An object with a field for each node, ordered by name.
    static let crashLoops = FieldFormat(
        read: { reader, name throws(DocumentError) in
            let object = try reader.object(name)
            var loops: [NodeName: CrashLoop] = [:]
            for node in object.names {
                guard let name = NodeName(text: node) else { throw object.bad(node, "the name of a node") }
                loops[name] = try CrashLoop(try object.object(node))
            }
            return loops
        },
        write: { loops in
            var object = JSONObject()
            for (node, loop) in loops.sorted(on: \.key) {
                object[node.text] = loop.json
            }
            return .object(object)
        },
        schema: { JSONSchema.dictionary(CrashLoop.schema) }
    )
}
