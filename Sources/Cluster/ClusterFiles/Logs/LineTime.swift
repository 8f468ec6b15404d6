import JSON
import Posix

/// Reads the time at the beginning of a log line, in the formats of common loggers.
///
/// | format | for example |
/// |---|---|
/// | RFC 3339 and its relatives; the zone may be missing | `2026-12-17T15:04:05.123Z`, `2026-12-17 15:04:05,123`, `2026/12/17 15:04:05` |
/// | seconds, milliseconds, microseconds or nanoseconds since 1970 | `1797519845.123`, `1797519845123` |
/// | syslog (RFC 3164) | `Dec 17 15:04:05` |
/// | logfmt, if the time comes first | `time=2026-12-17T15:04:05Z` |
/// | JSON, with a member `time`, `ts`, `timestamp` or `@timestamp` | `{"level":30,"time":1797519845123}` |
///
/// A bracket and colours may come before the time, and so may a word in front of a date: `INFO: 2026-12-17 15:04:05`.
struct LineTime {
    /// A word before the date is at most this long.
    private static let maxWordLength = 24
    private static let keys: [StaticString] = ["time", "ts", "timestamp", "@timestamp"]

    /// The zone of times that name none.
    var zone = LocalZone()

    /// Returns the time in milliseconds since 1970; nil if the line does not begin with one.
    ///
    /// - Parameter written: about when the line was written, which tells the year that syslog leaves out.
    mutating func read(_ line: UnsafeRawBufferPointer, writtenAt written: Int64) -> Int64? {
        if line.first == UInt8(ascii: "{") { return member(of: line, written) }
        var reader = TimeReader(line)
        reader.skipOpening()
        if let time = time(&reader, written) { return time }
        reader.position = 0
        guard reader.skipWord(atMost: Self.maxWordLength) else { return nil }
        reader.skipOpening()
        return date(&reader)
    }

    private mutating func member(of line: UnsafeRawBufferPointer, _ written: Int64) -> Int64? {
        for key in Self.keys {
            guard let value = JSONPeek.value(key, in: line) else { continue }
            var reader = TimeReader(value)
            reader.skipOpening()
            return time(&reader, written)
        }
        return nil
    }

    private mutating func time(_ reader: inout TimeReader, _ written: Int64) -> Int64? {
        guard let first = reader.byte else { return nil }
        guard first.isDigit else { return syslog(&reader, written) }
        return reader.digitCount >= 10 ? epoch(&reader, written) : date(&reader)
    }

    private mutating func date(_ reader: inout TimeReader) -> Int64? {
        guard let year = reader.number(digits: 4), let separator = reader.byte,
            separator == UInt8(ascii: "-") || separator == UInt8(ascii: "/"), reader.take(separator),
            let month = reader.number(digits: 2), reader.take(separator), let day = reader.number(digits: 2),
            reader.take(UInt8(ascii: "T")) || reader.take(UInt8(ascii: " ")),
            let clock = reader.clock(), let date = CivilDate(year: year, month: month, day: day)
        else { return nil }
        let local = date.daysSince1970 * 86_400_000 + clock
        if let ahead = reader.zone() { return local - ahead * 60_000 }
        return zone.utc(ofLocal: local)
    }

    /// Reads a time since 1970. A number of ten digits could be anything, so one that lies in the future is refused.
    private func epoch(_ reader: inout TimeReader, _ written: Int64) -> Int64? {
        let count = reader.digitCount
        guard [10, 13, 16, 19].contains(count), let number = reader.number(digits: count),
            let fraction = reader.fraction(), reader.byte.map({ !$0.isWord }) ?? true
        else { return nil }
        let milliseconds =
            switch count {
            case 10: number * 1_000 + fraction
            case 13: number
            case 16: number / 1_000
            default: number / 1_000_000
            }
        return milliseconds <= written + 86_400_000 ? milliseconds : nil
    }

    private static let months: [StaticString] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    private mutating func syslog(_ reader: inout TimeReader, _ written: Int64) -> Int64? {
        guard let month = Self.months.firstIndex(where: { reader.take($0) }), reader.take(UInt8(ascii: " ")) else {
            return nil
        }
        // Syslog pads a day of one digit with a second space.
        _ = reader.take(UInt8(ascii: " "))
        guard let day = reader.number(digits: min(2, reader.digitCount)), reader.take(UInt8(ascii: " ")),
            let clock = reader.clock()
        else { return nil }
        let year = CivilDate(daysSince1970: written / 86_400_000).year
        let times = (year - 1...year + 1).compactMap { year in
            CivilDate(year: year, month: Int64(month + 1), day: day).map { $0.daysSince1970 * 86_400_000 + clock }
        }
        return times.min { abs($0 - written) < abs($1 - written) }.map { zone.utc(ofLocal: $0) }
    }
}

/// Reads fields off the front of a line.
private struct TimeReader {
    private let text: UnsafeRawBufferPointer
    var position = 0

    init(_ text: UnsafeRawBufferPointer) {
        self.text = text
    }

    var byte: UInt8? { position < text.count ? text[position] : nil }

    /// The number of digits from here on, up to 20.
    var digitCount: Int {
        var end = position
        while end < text.count, end - position < 20, text[end].isDigit { end += 1 }
        return end - position
    }

    /// Skips colours, an opening bracket or quote, and the key `time=` or `ts=`.
    mutating func skipOpening() {
        while take(0x1B) {
            while let byte, byte != UInt8(ascii: "m") { position += 1 }
            position += 1
        }
        _ = take("time=") || take("ts=")
        _ = take(UInt8(ascii: "[")) || take(UInt8(ascii: "(")) || take(UInt8(ascii: "\""))
    }

    /// Moves behind a word and the blanks and punctuation that follow it; false if a digit does not come next.
    mutating func skipWord(atMost maxLength: Int) -> Bool {
        while let byte, position < maxLength, byte.isWord || position == 0 { position += 1 }
        while let byte, position < maxLength, !byte.isWord { position += 1 }
        return byte?.isDigit ?? false
    }

    mutating func take(_ expected: UInt8) -> Bool {
        guard byte == expected else { return false }
        position += 1
        return true
    }

    mutating func take(_ expected: StaticString) -> Bool {
        let count = expected.utf8CodeUnitCount
        guard text.count - position >= count, byte == expected.utf8Start.pointee else { return false }
        for index in 0..<count where text[position + index] != expected.utf8Start[index] { return false }
        position += count
        return true
    }

    /// Returns a number of exactly so many digits.
    mutating func number(digits count: Int) -> Int64? {
        guard count > 0, digitCount == count else { return nil }
        var number: Int64 = 0
        for _ in 0..<count {
            let (product, isTooLarge) = number.multipliedReportingOverflow(by: 10)
            let (sum, isStillTooLarge) = product.addingReportingOverflow(Int64(text[position] & 0x0F))
            if isTooLarge || isStillTooLarge { return nil }
            number = sum
            position += 1
        }
        return number
    }

    /// Returns the milliseconds of an optional fraction of a second, after `.` or `,`; nil if it has no digits.
    mutating func fraction() -> Int64? {
        guard let byte, byte == UInt8(ascii: ".") || byte == UInt8(ascii: ","),
            position + 1 < text.count, text[position + 1].isDigit
        else { return 0 }
        position += 1
        var milliseconds: Int64 = 0
        for place: Int64 in [100, 10, 1] {
            guard let byte = self.byte, byte.isDigit else { break }
            milliseconds += Int64(byte & 0x0F) * place
            position += 1
        }
        while let byte = self.byte, byte.isDigit { position += 1 }
        return milliseconds
    }

    /// Returns the milliseconds since midnight of `15:04:05` with an optional fraction.
    mutating func clock() -> Int64? {
        guard let hour = number(digits: 2), take(UInt8(ascii: ":")), let minute = number(digits: 2),
            take(UInt8(ascii: ":")), let second = number(digits: 2), let fraction = self.fraction(),
            hour < 24, minute < 60, second <= 60
        else { return nil }
        return ((hour * 60 + minute) * 60 + second) * 1_000 + fraction
    }

    /// Returns by how many minutes the zone is ahead of UTC: `Z`, `+01:00`, ` +0100`, ` UTC`; nil if none is named.
    mutating func zone() -> Int64? {
        if take("Z") || take(" UTC") || take(" GMT") { return 0 }
        _ = take(UInt8(ascii: " "))
        let isBehind = byte == UInt8(ascii: "-")
        guard take("+") || take("-") else { return nil }
        let count = digitCount
        guard count == 2 || count == 4, let number = self.number(digits: count) else { return nil }
        var (hours, minutes) = count == 2 ? (number, 0) : (number / 100, number % 100)
        if count == 2, take(UInt8(ascii: ":")) {
            guard let more = self.number(digits: 2) else { return nil }
            minutes = more
        }
        guard hours <= 14, minutes < 60 else { return nil }
        hours = hours * 60 + minutes
        return isBehind ? -hours : hours
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { self >= UInt8(ascii: "0") && self <= UInt8(ascii: "9") }

    /// Whether this is a letter or a digit, or part of one outside ASCII.
    fileprivate var isWord: Bool { isDigit || self >= 0x80 || (self | 0x20 >= 0x61 && self | 0x20 <= 0x7A) }
}
