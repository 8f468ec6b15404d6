/// Limits the text that variables or placeholders insert.
///
/// Each of them may repeat a value that repeats others, so a few lines could otherwise fill all memory.
package final class ExpansionBudget {
    /// The bytes that `${NAME}` may insert into cluster.yaml and its `env_file`s together. Linux passes a program no
    /// variable or argument of more than half this size (`MAX_ARG_STRLEN`).
    private static let variableBytes = 256 << 10
    /// The bytes that placeholders may insert into one file, or into the command and the variables of a node. This leaves
    /// 4 KiB for each node in a list of all nodes.
    private static let placeholderBytes = 4 << 20

    private let subject: String
    private let limitInBytes: Int
    private var spentBytes = 0

    private init(_ subject: String, limitInBytes: Int) {
        self.subject = subject
        self.limitInBytes = limitInBytes
    }

    package static func forVariables() -> ExpansionBudget { ExpansionBudget("variables", limitInBytes: variableBytes) }

    static func forPlaceholders() -> ExpansionBudget { ExpansionBudget("placeholders", limitInBytes: placeholderBytes) }

    /// Counts a text that is about to be inserted.
    ///
    /// - Throws: if the limit is exceeded. The caller adds the place.
    package func spend(on text: String) throws(TemplateError) {
        spentBytes += text.utf8.count
        guard spentBytes > limitInBytes else { return }
        throw TemplateError(
            "the \(subject) expand to more than \(ByteSizeFormat.text(limitInBytes)); "
                + "repeat them less often, or put the long text into a file that your program reads"
        )
    }
}
