extension String {
    /// The text for an error message: shortened to 40 characters, with control characters and odd spaces made visible.
    package var abridged: String {
        let shown = count > 40 ? prefix(40) + "…" : self[...]
        return shown.unicodeScalars.map { scalar in
            if let lookalike = Lookalike(scalar), lookalike.kind != .quote { return "<\(scalar.notation)>" }
            let isControl = scalar.properties.generalCategory == .control
            return isControl ? scalar.escaped(asASCII: true) : String(scalar)
        }.joined()
    }
}
