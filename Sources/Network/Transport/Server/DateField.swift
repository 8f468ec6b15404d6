import Basics
import Posix

/// The Date field of responses (RFC 9110, section 6.6.1). Reads the clock and formats the date at most once a second.
struct DateField {
    private var line: [UInt8] = []
    private var expiry = Instant(nanoseconds: 0)

    /// Returns the field with its line end.
    mutating func line(at now: Instant, clock: () -> Timestamp = Timestamp.now) -> [UInt8] {
        if now >= expiry {
            let time = clock()
            line = Array("Date: \(Self.text(of: time))\r\n".utf8)
            expiry = now + .milliseconds(1_000 - time.milliseconds % 1_000)
        }
        return line
    }

    /// Returns a time since 1970 in the form `Thu, 01 Jan 1970 00:00:00 GMT` (section 5.6.7).
    private static func text(of time: Timestamp) -> String {
        let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let (days, seconds) = (time.milliseconds / 1_000).quotientAndRemainder(dividingBy: 86_400)
        let date = CivilDate(daysSince1970: days)
        return "\(weekdays[Int(days % 7)]), \(twoDigits(date.day)) \(months[Int(date.month) - 1]) \(date.year) "
            + "\(twoDigits(seconds / 3_600)):\(twoDigits(seconds / 60 % 60)):\(twoDigits(seconds % 60)) GMT"
    }

    private static func twoDigits(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
