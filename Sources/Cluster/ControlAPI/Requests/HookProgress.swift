/// How far the hooks of a joining or leaving node have come.
package struct HookProgress: Equatable, Sendable {
    package private(set) var isComplete: Bool
    /// Whether the node has had a process.
    package private(set) var hasStarted: Bool
    package private(set) var isHookRunning: Bool
    /// The failure of a hook since the previous request. The daemon now runs that hook again.
    package private(set) var failure: Sentence?

    package init(isComplete: Bool, hasStarted: Bool, isHookRunning: Bool, failure: Sentence?) {
        self.isComplete = isComplete
        self.hasStarted = hasStarted
        self.isHookRunning = isHookRunning
        self.failure = failure
    }
}

extension HookProgress: APIDocument {
    package static var blank: Self {
        HookProgress(isComplete: false, hasStarted: false, isHookRunning: false, failure: nil)
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("complete", &isComplete, .flag)
        fields.required("started", &hasStarted, .flag)
        fields.required("hook_running", &isHookRunning, .flag)
        fields.nullable("failure", &failure, .sentence)
        fields.optional("labelled_failure", &failure.labelledText, .text)
    }
}
