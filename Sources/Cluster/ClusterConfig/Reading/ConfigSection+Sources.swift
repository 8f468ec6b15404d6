extension ConfigSection {
    /// Reads the key `sources`; nil if it is absent.
    func sources() -> [String]? {
        let pattern = ConfigValueKind.string(
            "a path or a pattern such as \"src/**\" (patterns with braces are not supported)",
            schema: .string(pattern: "[^!{}][^{}]*|![^{}]+")
        ) { !["", "!"].contains($0) && !$0.contains { "{}\0".contains($0) } }
        let items = oneOrMore("sources")
        let patterns = items.compactMap { pattern.read($0, path: path(of: "sources"), problems) }
        if patterns.count == items.count, patterns.first?.hasPrefix("!") == true {
            problems.report(
                "\(path(of: "sources")) begins with an exclusion; "
                    + "first list the files to include, as in [., \"!*.md\"]",
                at: position(of: "sources")
            )
        }
        return node("sources") == nil ? nil : patterns
    }
}
