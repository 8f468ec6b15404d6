import Basics
import Glibc

/// The clock for intervals and deadlines (CLOCK_MONOTONIC). It never jumps, counts from boot, and stops during suspend.
package enum MonotonicClock {
    /// Returns the current instant, which is comparable between the processes of one boot.
    package static func now() -> Instant {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
    }
}

/// A date and time in UTC, to the millisecond, for output and files. The system's clock can be set, so measure
/// intervals with ``MonotonicClock``.
package struct Timestamp: Hashable, Comparable, Sendable {
    /// Milliseconds since 1970-01-01T00:00:00Z, leap seconds not counted.
    package let milliseconds: Int64

    /// - Parameter milliseconds: since 1970-01-01T00:00:00Z.
    package init(milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    /// Returns the current time.
    package static func now() -> Timestamp { read(CLOCK_REALTIME) }

    /// Waits until a file that is written gets a time no earlier than that of this call. The kernel takes the times of
    /// files from a coarse clock, which lags by a few milliseconds.
    package static func waitForClockOfFiles() {
        let start = now()
        // The user may set the clock back meanwhile.
        while read(CLOCK_REALTIME_COARSE) < start, start <= now() { usleep(500) }
    }

    private static func read(_ clock: clockid_t) -> Timestamp {
        var time = timespec()
        clock_gettime(clock, &time)
        return Timestamp(milliseconds: Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000)
    }

    package static func < (left: Timestamp, right: Timestamp) -> Bool {
        left.milliseconds < right.milliseconds
    }
}

extension Timestamp: CustomStringConvertible {
    /// The milliseconds of the years 0 to 9999, which RFC 3339 can write.
    private static let written: ClosedRange<Int64> = -62_167_219_200_000...253_402_300_799_999

    /// RFC 3339 with milliseconds: `2026-11-21T08:33:00.123Z`. Times outside the years 0 to 9999 are written as the
    /// first or the last moment of these.
    package var description: String {
        let milliseconds = min(max(milliseconds, Self.written.lowerBound), Self.written.upperBound)
        let (days, inDay) = milliseconds.quotientAndRemainder(dividingByFloor: 86_400_000)
        let date = CivilDate(daysSince1970: days)
        let fields: [(value: Int64, width: Int, end: Unicode.Scalar)] = [
            (date.year, 4, "-"), (date.month, 2, "-"), (date.day, 2, "T"), (inDay / 3_600_000, 2, ":"),
            (inDay / 60_000 % 60, 2, ":"), (inDay / 1_000 % 60, 2, "."), (inDay % 1_000, 3, "Z"),
        ]
        return String(unsafeUninitializedCapacity: 24) { text in
            var end = 0
            for field in fields {
                var rest = field.value
                for place in (end..<end + field.width).reversed() {
                    text[place] = UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10)
                    rest /= 10
                }
                text[end + field.width] = UInt8(ascii: field.end)
                end += field.width + 1
            }
            return end
        }
    }

    /// Reads RFC 3339 in UTC, with `T` and `Z` as capitals and any number of fraction digits, of which three count; nil
    /// for anything else, including days that the calendar does not have. A leap second (`:60`) is refused.
    package init?(_ text: String) {
        var digits = DigitReader(bytes: text.utf8[...])
        guard
            let year = digits.field(4, then: "-"), let month = digits.field(2, then: "-"),
            let day = digits.field(2, then: "T"), let hour = digits.field(2, then: ":"),
            let minute = digits.field(2, then: ":"), let second = digits.field(2, then: nil),
            let fraction = digits.fraction(), digits.ends(with: "Z"),
            let date = CivilDate(year: year, month: month, day: day),
            hour < 24, minute < 60, second < 60
        else { return nil }
        let secondInDay = hour * 3_600 + minute * 60 + second
        milliseconds = (date.daysSince1970 * 86_400 + secondInDay) * 1_000 + fraction
    }
}

/// Times to the microsecond, for messages that follow each other within a millisecond.
extension Timestamp {
    /// Returns the current time in microseconds since 1970-01-01T00:00:00Z.
    package static func microsecondsNow() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000 + Int64(time.tv_nsec) / 1_000
    }

    /// Returns RFC 3339 with microseconds: `2026-11-21T08:33:00.123456Z`.
    package static func text(microseconds: Int64) -> String {
        let (milliseconds, rest) = microseconds.quotientAndRemainder(dividingByFloor: 1_000)
        return Timestamp(milliseconds: milliseconds).description.dropLast() + padded(rest, 3) + "Z"
    }

    /// Reads what ``text(microseconds:)`` has written; nil for anything else.
    package static func microseconds(in text: String) -> Int64? {
        guard let timestamp = Timestamp(text), let rest = Int64(text.dropLast().suffix(3)) else { return nil }
        let microseconds = timestamp.milliseconds * 1_000 + rest
        return Timestamp.text(microseconds: microseconds) == text ? microseconds : nil
    }
}

/// Reads fields of digits off the front of a text.
private struct DigitReader {
    var bytes: Substring.UTF8View

    mutating func field(_ width: Int, then separator: Unicode.Scalar?) -> Int64? {
        let digits = bytes.prefix(width)
        guard digits.count == width, digits.allSatisfy(isDigit) else { return nil }
        bytes = bytes.dropFirst(width)
        if let separator {
            guard bytes.first == UInt8(ascii: separator) else { return nil }
            bytes = bytes.dropFirst()
        }
        return Int64(String(Substring(digits)))
    }

    /// Milliseconds of an optional `.digits`.
    mutating func fraction() -> Int64? {
        guard bytes.first == UInt8(ascii: ".") else { return 0 }
        let digits = bytes.dropFirst().prefix(while: isDigit)
        guard !digits.isEmpty else { return nil }
        bytes = bytes.dropFirst(1 + digits.count)
        return Int64((String(Substring(digits)) + "00").prefix(3))
    }

    func ends(with mark: Unicode.Scalar) -> Bool {
        bytes.count == 1 && bytes.first == UInt8(ascii: mark)
    }

    private func isDigit(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
    }
}

private func padded(_ number: Int64, _ width: Int) -> String {
    let digits = String(number)
    return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
}

/// A day of the proleptic Gregorian calendar.
///
/// For the arithmetic, years begin in March, so that the leap day is the last day of its year. 400 such years make an
/// era, and all eras have the same number of days.
package struct CivilDate: Equatable {
    package let year: Int64
    /// 1 to 12.
    package let month: Int64
    /// 1 to 31.
    package let day: Int64

    private static let daysPerEra: Int64 = 146_097
    /// From 0000-03-01 to 1970-01-01.
    private static let daysBefore1970: Int64 = 719_468

    /// Nil for a day that the calendar does not have.
    package init?(year: Int64, month: Int64, day: Int64) {
        guard (1...12).contains(month), (1...Self.days(inMonth: month, of: year)).contains(day) else { return nil }
        (self.year, self.month, self.day) = (year, month, day)
    }

    package init(daysSince1970 days: Int64) {
        let (era, dayOfEra) = (days + Self.daysBefore1970).quotientAndRemainder(dividingByFloor: Self.daysPerEra)
        // Every 4th year is a day longer, every 100th is not, every 400th is: take those days out, then divide evenly.
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - Self.days(beforeYearOfEra: yearOfEra)
        // March to July have 153 days, and so have August to December: months begin evenly spaced by 30.6 days.
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        day = dayOfYear - Self.days(beforeMonthFromMarch: monthFromMarch) + 1
        month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    }

    package var daysSince1970: Int64 {
        let marchYear = month <= 2 ? year - 1 : year
        let (era, yearOfEra) = marchYear.quotientAndRemainder(dividingByFloor: 400)
        let dayOfYear = Self.days(beforeMonthFromMarch: (month + 9) % 12) + day - 1
        return era * Self.daysPerEra + Self.days(beforeYearOfEra: yearOfEra) + dayOfYear - Self.daysBefore1970
    }

    private static func days(beforeYearOfEra year: Int64) -> Int64 {
        365 * year + year / 4 - year / 100
    }

    private static func days(beforeMonthFromMarch month: Int64) -> Int64 {
        (153 * month + 2) / 5
    }

    private static func days(inMonth month: Int64, of year: Int64) -> Int64 {
        switch month {
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }
}

extension Int64 {
    /// Rounds the quotient down, so that the remainder is never negative. For divisors over zero.
    func quotientAndRemainder(dividingByFloor divisor: Int64) -> (quotient: Int64, remainder: Int64) {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}
