/// Durations in cluster.yaml and on the command line: a number and a unit, such as `100ms`, `1.5s` or `2m`.
package enum DurationFormat {
    private static let units = Units([
        ("h", 3_600_000_000_000), ("m", 60_000_000_000), ("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1000),
        ("ns", 1),
    ])

    static var pattern: String { units.pattern }

    /// Returns the duration, or nil if the text is not a number followed by ns, us, ms, s, m or h.
    package static func parse(_ text: String) -> Duration? {
        units.parse(text).map { .nanoseconds($0) }
    }

    /// Returns the duration in the largest unit that needs no decimals.
    ///
    /// - Parameter duration: not negative, and less than 292 years.
    package static func text(_ duration: Duration) -> String {
        let (seconds, attoseconds) = duration.components
        return units.text(Int(seconds * 1_000_000_000 + attoseconds / 1_000_000_000)) ?? "0s"
    }
}

/// Sizes in cluster.yaml: a number of bytes, or a number and a unit, such as `512KiB`, `10MiB` or `1MB`.
package enum ByteSizeFormat {
    private static let units = Units([
        ("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("TB", 1_000_000_000_000),
        ("GB", 1_000_000_000), ("MB", 1_000_000), ("KB", 1000), ("kB", 1000), ("B", 1), ("", 1),
    ])

    static var pattern: String { units.pattern }

    /// Returns the number of bytes, or nil if the text is not a size.
    package static func parse(_ text: String) -> Int? { units.parse(text) }

    /// Returns the size in the largest unit that needs no decimals.
    package static func text(_ bytes: Int) -> String { units.text(bytes) ?? "0B" }
}

/// Rates in cluster.yaml and on the command line: a size for each second, such as `100KB/s` or `40Mbit/s`.
package enum RateFormat {
    private static let bits = Units([("Gbit", 125_000_000), ("Mbit", 125_000), ("kbit", 125), ("Kbit", 125)])

    static var pattern: String { "[0-9.]+ ?(([kKMGT]i?)?B|[kKMG]bit)(/s)?" }

    /// Returns the bytes per second, or nil if the text is not a rate.
    package static func parse(_ text: String) -> Int? {
        // The status writes `100 kB/s`, with a space.
        let rate = text.split(separator: " ").joined()
        let size = rate.hasSuffix("/s") ? String(rate.dropLast(2)) : rate
        return ByteSizeFormat.parse(size) ?? bits.parse(size)
    }

    package static func text(_ bytesPerSecond: Int) -> String { ByteSizeFormat.text(bytesPerSecond) + "/s" }
}

/// Percentages in cluster.yaml and on the command line, such as `20%` or `0.5%`.
package enum PercentageFormat {
    /// The unit is a millionth of a percent, so that comparing with 100 % is exact.
    private static let units = Units([("%", 1_000_000)])

    static var pattern: String { units.pattern }

    /// Returns the fraction, 0 to 1, or nil if the text is not a percentage from 0% to 100%.
    package static func parse(_ text: String) -> Double? {
        guard let millionths = units.parse(text), millionths <= 100_000_000 else { return nil }
        return Double(millionths) / 100_000_000
    }

    /// Returns a fraction from 0 to 1 as a percentage, to a millionth of a percent.
    package static func text(_ fraction: Double) -> String {
        let (whole, millionths) = Int((fraction * 100_000_000).rounded()).quotientAndRemainder(dividingBy: 1_000_000)
        var decimals = String(String(1_000_000 + millionths).dropFirst())
        while decimals.last == "0" { decimals.removeLast() }
        return "\(whole)\(decimals.isEmpty ? "" : ".")\(decimals)%"
    }
}

/// The units of a quantity, the largest first.
private struct Units: Sendable {
    private let units: [(name: String, size: Int)]

    init(_ units: [(name: String, size: Int)]) {
        self.units = units
    }

    /// A regular expression for a number and a unit.
    var pattern: String { #"[0-9]+(\.[0-9]+)?(\#(units.map(\.name).joined(separator: "|")))"# }

    /// Returns the quantity in the smallest unit. Nil if the text is not a decimal number directly followed by a unit, or
    /// if the result is not a whole number or does not fit.
    func parse(_ text: String) -> Int? {
        let number = text.utf8.prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") || $0 == UInt8(ascii: ".") }
        let parts = text[..<number.endIndex].split(separator: ".", omittingEmptySubsequences: false)
        let decimals = parts.count == 2 ? parts[1].count : 0
        guard parts.count <= 2, parts.allSatisfy({ !$0.isEmpty }), number.count <= 18, decimals <= 9,
            let digits = Int(parts.joined()), let unit = units.first(where: { $0.name == text[number.endIndex...] })
        else { return nil }
        let divisor = (0..<decimals).reduce(1) { power, _ in power * 10 }
        let (product, overflow) = digits.multipliedReportingOverflow(by: unit.size)
        return overflow || product % divisor != 0 ? nil : product / divisor
    }

    /// Returns the quantity in the largest unit that needs no decimals; nil for zero.
    func text(_ quantity: Int) -> String? {
        let unit = units.first { quantity >= $0.size && quantity.isMultiple(of: $0.size) }
        return unit.map { "\(quantity / $0.size)\($0.name)" }
    }
}
