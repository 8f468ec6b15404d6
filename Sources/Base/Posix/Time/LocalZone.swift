import Glibc

/// Converts local times to UTC by the time zone of this process: `TZ`, or else `/etc/localtime`.
package struct LocalZone: Sendable {
    /// The period in milliseconds for which an offset is cached. Time zones change their offsets only on quarters of an
    /// hour.
    private static let grain: Int64 = 900_000

    private let fixed: Int64?
    /// The quarter of an hour of the latest conversion, and by how much local time is ahead in it.
    private var latest: (quarter: Int64, ahead: Int64)?

    /// - Parameter minutes: by how much local time is always ahead of UTC; nil to ask the system.
    package init(minutesAhead minutes: Int64? = nil) {
        fixed = minutes.map { $0 * 60_000 }
    }

    /// Converts milliseconds since 1970-01-01 00:00 local time to milliseconds since 1970 in UTC.
    ///
    /// Of two times that the clock shows twice, when summer time ends, either may be returned.
    package mutating func utc(ofLocal local: Int64) -> Int64 {
        if let fixed { return local - fixed }
        let quarter = local.quotientAndRemainder(dividingByFloor: Self.grain).quotient
        if let latest, latest.quarter == quarter { return local - latest.ahead }
        let ahead = Self.ahead(atLocal: quarter * Self.grain)
        latest = (quarter, ahead)
        return local - ahead
    }

    private static func ahead(atLocal local: Int64) -> Int64 {
        var seconds = time_t(local / 1_000)
        var fields = tm()
        gmtime_r(&seconds, &fields)
        fields.tm_isdst = -1
        return local - Int64(mktime(&fields)) * 1_000
    }
}
