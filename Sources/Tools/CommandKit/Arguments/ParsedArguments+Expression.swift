import Posix

extension ParsedArguments {
    /// Returns the regular expression that an option takes.
    package func expression(_ option: CommandOption, of verb: Verb) throws(Failure) -> RegularExpression? {
        guard let text = self[option] else { return nil }
        do {
            return try RegularExpression(text)
        } catch {
            throw .usage("--\(option.name) takes a regular expression, not \"\(text)\": \(error.reason)", of: verb)
        }
    }
}
