import ControlAPI
import HuntModel

/// A way in which a program does not do what hunt.yaml says, even without faults.
package struct Flaw: Error, Sendable {
    package let problem: Sentence
    /// The call that shows the problem.
    package let call: Call
    /// Nil for the usual advice.
    package let advice: String?
    /// How long the hunt has tried; nil if more time cannot help.
    package let wait: Duration?
    /// Whether a new cluster has shown data from before its start.
    package var isOldData = false

    package init(problem: Sentence, call: Call, advice: String? = nil, wait: Duration? = nil) {
        (self.problem, self.call, self.advice, self.wait) = (problem, call, advice, wait)
    }
}
