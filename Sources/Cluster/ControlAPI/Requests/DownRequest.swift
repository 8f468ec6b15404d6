import Supervision

/// The body of `POST /v1/down` and of `DELETE /v1/nodes/{name}`.
package struct DownRequest: Equatable, Sendable {
    /// Whether to keep folders and data for the next `up`.
    package var keep: Bool

    package init(keep: Bool) {
        self.keep = keep
    }
}

extension DownRequest: APIDocument {
    package static var blank: Self { DownRequest(keep: false) }
    package static var unknownFields: UnknownFields { .refused }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.defaulted("keep", &keep, .flag, default: false)
        // Refuse `null` instead of using the default: a script's unset variable must not delete the data.
        fields.check(fields.reader?.json("keep") != .null, "keep", expected: "true or false")
    }
}

/// The response to ``DownRequest``, sent when everything is stopped.
package struct DownResult: Equatable, Sendable {
    /// The names of the stopped nodes.
    package var stopped: [NodeName]
    /// Paths that stay because the supervisor did not make them or was told to keep them, each with the reason.
    package var left: [String]
    /// Paths that could not be deleted, each with the reason. Their nodes are still recorded, so that the next `down`
    /// retries.
    package var failed: [String]
    /// The nodes that were killed, because they had not exited after `stop.timeout`.
    package var killed: [NodeName] = []
    /// The nodes that have crashed while they were stopping.
    package var crashed: [NodeName] = []
    /// The nodes that stay because of `keep_data`.
    package var kept: [NodeName] = []
    /// The number of the bin's entry with the deleted folders; nil if they had no data, or were erased.
    package var binEntry: Int?
    /// Whether folders with data are still in their places, because the disk has no room for an entry of the bin.
    package var lacksRoom = false

    package init(stopped: [NodeName], left: [String], failed: [String] = []) {
        self.stopped = stopped
        self.left = left
        self.failed = failed
    }
}

extension DownResult: APIDocument {
    package static var blank: Self { DownResult(stopped: [], left: []) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("stopped", &stopped, .nodes)
        fields.required("left", &left, .texts)
        fields.defaulted("failed", &failed, .texts, default: [])
        fields.defaulted("killed", &killed, .nodes, default: [])
        fields.defaulted("crashed", &crashed, .nodes, default: [])
        fields.optional("kept", &kept, .nodes, default: [])
        fields.optional("bin_entry", &binEntry, .count)
        fields.optional("disk_full", &lacksRoom, .flag, default: false)
    }
}
