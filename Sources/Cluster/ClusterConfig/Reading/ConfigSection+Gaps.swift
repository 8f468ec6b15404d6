extension ConfigSection {
    static let gapKey = (
        key: "todo", description: "What `init --from` has left to you. Nothing starts while it is here."
    )

    /// Reports each gap of a draft as an error.
    func reportGaps() {
        let key = Self.gapKey.key
        for item in oneOrMore(key) where item.entries?.isEmpty != true {
            guard let text = ConfigValueKind.verbatim.read(item, path: path(of: key), problems) else { continue }
            let subject = path.isEmpty ? "the file" : path
            problems.report(
                "\(subject) still has a `\(key)`: \(text). Delete the `\(key)` when you have dealt with it",
                at: item.position
            )
        }
    }
}
