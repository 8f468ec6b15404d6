extension ConfigSection {
    /// Reads the key `template`, which is the path of a folder or a list of entries.
    func template(default fallback: TemplatePlan) -> TemplatePlan {
        let key = "template"
        let entry = ConfigValueKind.string(
            "SOURCE:TARGET (to copy files), SOURCE:TARGET:link (to link to them), none:TARGET (to create a folder) "
                + "or !PATTERN (to leave files out). TARGET has to be inside the node's folder. "
                + "Only SOURCE may contain placeholders",
            schema: .string(pattern: "!.+|.+:.+")
        ) { TemplateEntry(text: $0) != nil }
        guard node(key)?.items != nil else {
            record(.list(of: entry.schema()), of: key)
            return value(key, as: .folder).map(TemplatePlan.folder) ?? fallback
        }
        let texts = list(key, of: entry, example: #"[".:.", "!*.md"]"#, default: [])
        return .list(texts.compactMap(TemplateEntry.init))
    }
}
