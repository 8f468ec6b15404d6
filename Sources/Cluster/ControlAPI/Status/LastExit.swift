import JSON

/// How a node's latest process exited.
package struct LastExit: Equatable, Sendable {
    package enum Cause: Equatable, Sendable {
        /// The exit code.
        case code(Int)
        /// The signal that killed the process, without SIG.
        case signal(String)
        /// The process exited while no daemon was running.
        case unknown
    }

    /// Why a program of the user's own has ended, for people.
    package struct Explanation: Hashable, Sendable {
        /// One line, such as `Error: Cannot find module 'ws' (index.js:2)`.
        package let summary: Sentence
        /// What to do about it.
        package let advice: String?

        package init(_ summary: Sentence, advice: String?) {
            self.summary = summary
            self.advice = advice
        }
    }

    package var cause: Cause
    package var explanation: Explanation?
    /// RFC 3339.
    package var at: String
    /// What the process was doing, if it was killed for being silent.
    package var hung: String?

    package init(_ cause: Cause, at: String, hung: String? = nil) {
        self.cause = cause
        self.at = at
        self.hung = hung
    }
}

extension LastExit: APIDocument {
    package static var blank: Self { LastExit(.unknown, at: "") }

    /// One shape for each cause.
    package static var schema: JSONValue {
        let causes: [Cause] = [.code(0), .signal(""), .unknown]
        let shapes = causes.map { JSONSchema.object(LastExit($0, at: "").declaredFields) }
        return ["oneOf": .array(shapes)]
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        declareCause(&fields)
        fields.required("at", &at, .time)
        fields.optional("hung", &hung, .text.described(as: JSONSchema.orNull(JSONSchema.text)))
        declareExplanation(&fields)
    }

    private mutating func declareCause(_ fields: inout FieldCoder) {
        // The reader learns the cause from the field that is present.
        if fields.has("code") {
            cause = .code(0)
        } else if fields.has("signal") {
            cause = .signal("")
        }
        switch cause {
        case .code(var code):
            fields.required("code", &code, .count.described(as: ["type": "integer"]))
            cause = .code(code)
        case .signal(var name):
            fields.required("signal", &name, .text)
            cause = .signal(name)
        case .unknown:
            if fields.isReading { return }
            var isUnknown = true
            fields.required("unknown", &isUnknown, .flag.described(as: ["const": true]))
        }
    }

    private mutating func declareExplanation(_ fields: inout FieldCoder) {
        var summary = explanation?.summary
        var advice = explanation?.advice
        fields.optional("summary", &summary, .sentence)
        fields.optional("labelled_summary", &summary.labelledText, .text)
        // Advice belongs to a summary, so the reader ignores it without one.
        if fields.isReading && summary == nil { return }
        fields.optional("advice", &advice, .text)
        explanation = summary.map { Explanation($0, advice: advice) }
    }
}
