import JSON

/// How far the hooks of a joining or leaving node have come.
package struct HookProgress: Equatable, Sendable {
    package let isComplete: Bool
    /// Whether the node has had a process.
    package let hasStarted: Bool
    package let isHookRunning: Bool
    /// The failure of a hook since the previous request. The daemon now runs that hook again.
    package let failure: String?

    package init(isComplete: Bool, hasStarted: Bool, isHookRunning: Bool, failure: String?) {
        self.isComplete = isComplete
        self.hasStarted = hasStarted
        self.isHookRunning = isHookRunning
        self.failure = failure
    }

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        isComplete = try fields.bool("complete")
        hasStarted = try fields.bool("started")
        isHookRunning = try fields.bool("hook_running")
        failure = try fields.optional("failure", fields.string)
    }

    package var json: JSONValue {
        [
            "complete": .bool(isComplete), "started": .bool(hasStarted), "hook_running": .bool(isHookRunning),
            "failure": .optional(failure, JSONValue.string),
        ]
    }
}
