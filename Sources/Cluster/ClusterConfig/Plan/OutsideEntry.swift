/// An item of `allow_outside`: something that the processes of a temporary cluster may use, although it is not theirs.
package struct OutsideEntry: Equatable, Sendable {
    package enum Target: Equatable, Sendable {
        /// A file, a folder or a Unix socket. The path is absolute, or begins with `~` or with a dot.
        case path(String)
        /// A Unix socket without a file. The name begins with `@`.
        case abstractSocket(String)
        /// Nil stands for every host, or for every port.
        case address(host: String?, port: UInt16?)
    }

    /// As cluster.yaml has it.
    package let text: String
    package let target: Target

    package init?(_ text: String) {
        self.text = text
        if ["~", ".", ".."].contains(text) || ["/", "~/", "./", "../"].contains(where: text.hasPrefix) {
            target = .path(text)
        } else if text.hasPrefix("@"), text.count > 1 {
            target = .abstractSocket(text)
        } else {
            guard let colon = text.lastIndex(of: ":") else { return nil }
            let (host, port) = (String(text[..<colon]), text[colon...].dropFirst())
            guard host == "*" || Self.isHost(host), port == "*" || UInt16(port) ?? 0 > 0 else { return nil }
            target = .address(host: host == "*" ? nil : host, port: UInt16(port))
        }
    }

    private static func isHost(_ text: String) -> Bool {
        if text.hasPrefix("["), text.hasSuffix("]") {
            return text.contains(":") && text.dropFirst().dropLast().allSatisfy { $0.isHexDigit || ":.".contains($0) }
        }
        return !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || ".-_".contains($0) }
    }
}

extension ConfigValueKind<OutsideEntry> {
    static var outsideEntry: Self {
        Self(
            expectation: "a path such as ~/.m2 or ./coverage, or an address such as \"localhost:5432\"",
            schema: { .string(pattern: #"^(~$|~/|/|\.\.?$|\.\.?/|@.|.+:([0-9]+|\*)$)"#) },
            parse: { $0.resolved == .null ? nil : OutsideEntry($0.text) },
            hint: { UInt16($0.text).map { "write \"localhost:\($0)\"" } }
        )
    }
}
