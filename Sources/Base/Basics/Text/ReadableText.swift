/// Formats numbers, durations and lists for users.
package enum ReadableText {
    /// `0.03 s`, `42 s`, `3m 20s`, `2h 5m`, `4d 3h`.
    package static func duration(seconds: Double) -> String {
        let whole = Int(min(max(0, seconds), 1e9))
        switch whole {
        case ..<10: return decimal(seconds, places: seconds < 1 ? 2 : 1) + " s"
        case ..<60: return "\(whole) s"
        case ..<3_600: return "\(whole / 60)m \(whole % 60)s"
        case ..<86_400: return "\(whole / 3_600)h \(whole / 60 % 60)m"
        default: return "\(whole / 86_400)d \(whole / 3_600 % 24)h"
        }
    }

    /// `0.35 ms`, `12 ms`, `1.25 s`, `3m 20s`.
    package static func span(_ duration: Duration) -> String {
        switch duration {
        case ..<Duration.milliseconds(10): decimal(duration.seconds * 1e3, places: 2) + " ms"
        case ..<Duration.seconds(1): "\(Int((duration.seconds * 1e3).rounded())) ms"
        case ..<Duration.seconds(60): decimal(duration.seconds, places: 2) + " s"
        default: Self.duration(seconds: duration.seconds)
        }
    }

    /// `812 kB`, `2.1 MB`; powers of ten.
    package static func byteCount(_ bytes: Int) -> String {
        switch bytes {
        case ..<1_000: "\(bytes) B"
        case ..<1_000_000: "\(bytes / 1_000) kB"
        case ..<1_000_000_000: decimal(Double(bytes) / 1e6, places: 1) + " MB"
        default: decimal(Double(bytes) / 1e9, places: 1) + " GB"
        }
    }

    /// `100 kB/s`, `1.25 MB/s`.
    package static func rate(_ bytesPerSecond: Int) -> String {
        let units: [(name: String, size: Double)] = [("TB", 1e12), ("GB", 1e9), ("MB", 1e6), ("kB", 1e3)]
        let unit = units.first { Double(bytesPerSecond) >= $0.size } ?? ("B", 1)
        return "\(trimmed(Double(bytesPerSecond) / unit.size)) \(unit.name)/s"
    }

    /// Returns the number with two decimals at most, and none if they are zero.
    package static func trimmed(_ value: Double) -> String {
        let rounded = (value * 100).rounded() / 100
        return Int(exactly: rounded).map(String.init) ?? "\(rounded)"
    }

    /// `1 node`, `3 nodes`.
    package static func count(_ number: Int, _ noun: String) -> String {
        number == 1 ? "1 \(noun)" : "\(number) \(noun)s"
    }

    /// `a`, `a and b`, `a, b and c`.
    package static func list(_ items: [String]) -> String {
        guard let last = items.last, items.count > 1 else { return items.first ?? "" }
        return items.dropLast().joined(separator: ", ") + " and " + last
    }

    /// How many items ``few(_:unnamed:)`` names.
    package static let maxListedItems = 5

    /// `a, b, c, d, e and 7 more`: at most five items.
    ///
    /// - Parameter unnamed: the number of further items, which only add to the count at the end.
    package static func few(_ items: [String], unnamed: Int = 0) -> String {
        let shown = Array(items.prefix(maxListedItems))
        let rest = items.count - shown.count + unnamed
        return list(rest == 0 ? shown : shown + ["\(rest) more"])
    }

    /// Escapes control characters, which could move the cursor or ring the bell. For text from files and other
    /// programs.
    package static func harmless(_ text: String) -> String {
        escape(text) { isControl($0) && $0 != "\t" && $0 != "\n" }
    }

    /// Escapes control characters as ``harmless(_:)`` does, and also tabs and line feeds.
    package static func onOneLine(_ text: String) -> String {
        escape(text, where: isControl)
    }

    private static func escape(_ text: String, where isHarmful: (Unicode.Scalar) -> Bool) -> String {
        guard text.unicodeScalars.contains(where: isHarmful) else { return text }
        return text.unicodeScalars.reduce(into: "") { result, scalar in
            if isHarmful(scalar) {
                result += scalar.escaped(asASCII: true)
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
    }

    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        // The range check comes first, because looking up a character's Unicode properties is slow.
        !(0x20..<0x7F).contains(scalar.value) && scalar.properties.generalCategory == .control
    }

    /// Wraps a text into lines of at most `width` characters; longer words get a line of their own.
    package static func lines(of text: some StringProtocol, width: Int) -> [String] {
        text.split(whereSeparator: \.isWhitespace).reduce(into: []) { lines, word in
            if let last = lines.last, last.count + 1 + word.count <= width {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append(String(word))
            }
        }
    }

    /// Returns the number with so many decimals; negative numbers become zero.
    package static func decimal(_ value: Double, places: Int) -> String {
        let scale = (0..<places).reduce(1) { scale, _ in scale * 10 }
        let scaled = Int((max(0, value) * Double(scale)).rounded())
        let fraction = String(scaled % scale)
        return "\(scaled / scale)." + String(repeating: "0", count: places - fraction.count) + fraction
    }
}

extension ReadableText {
    /// Returns an argument as a POSIX shell needs it.
    package static func forShell(_ word: String) -> String {
        let isPlain = !word.isEmpty && word.allSatisfy { $0.isLetter || $0.isNumber || "-_./:=@,+".contains($0) }
        return isPlain ? word : "'" + word.map { $0 == "'" ? "'\\''" : String($0) }.joined() + "'"
    }
}
