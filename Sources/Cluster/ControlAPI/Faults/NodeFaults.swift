import Basics

/// The lasting faults of one node: `faults` of a node in the status.
package struct NodeFaults: Equatable, Sendable {
    package var isPaused = false
    /// Whether the node was killed with `--for`, and that time is not over.
    package var isKeptDown = false
    /// How far the wall clock of the node's processes is ahead; negative if it is behind.
    package var clockOffsetSeconds = 0
    /// How long each call such as `fsync` waits.
    package var diskDelaySeconds = 0.0
    package var isDiskFailing = false

    package init() {}

    /// A few words for each fault, such as `clock 30 s behind`.
    package var texts: [String] {
        var texts: [String] = []
        if isPaused { texts.append("paused") }
        if isKeptDown { texts.append("kept down") }
        if clockOffsetSeconds != 0 {
            texts.append("clock \(abs(clockOffsetSeconds)) s \(clockOffsetSeconds > 0 ? "ahead" : "behind")")
        }
        if diskDelaySeconds > 0 {
            texts.append("disk syncs delayed by \(ReadableText.trimmed(diskDelaySeconds * 1_000)) ms")
        }
        if isDiskFailing { texts.append("disk fails") }
        return texts
    }
}

extension NodeFaults: APIDocument {
    package static var blank: Self { NodeFaults() }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        let offsets = -Route.maxClockOffsetSeconds...Route.maxClockOffsetSeconds
        let offset = FieldFormat.count(in: offsets).described(as: JSONSchema.integer(in: offsets))
        fields.optional("paused", &isPaused, .flag, default: false)
        fields.optional("kept_down", &isKeptDown, .flag, default: false)
        fields.optional("clock_offset_seconds", &clockOffsetSeconds, offset, default: 0)
        fields.optional("disk_delay_seconds", &diskDelaySeconds, .seconds, default: 0)
        fields.optional("disk_fails", &isDiskFailing, .flag, default: false)
    }
}
