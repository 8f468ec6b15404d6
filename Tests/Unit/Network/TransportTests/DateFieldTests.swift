import Basics
import Posix
import Testing

@testable import Transport

@Suite struct DateFieldTests {
    @Test func theDateChangesWithTheSecond() {
        var field = DateField()
        let lines = [0, 99, 100].map { (elapsed: Int64) in
            let line = field.line(at: Instant(nanoseconds: elapsed * 1_000_000)) {
                #expect(elapsed != 99, "the clock is read once a second")
                return Timestamp(milliseconds: 1_709_251_199_900 + elapsed)
            }
            return String(decoding: line, as: UTF8.self)
        }
        let leapDay = "Date: Thu, 29 Feb 2024 23:59:59 GMT\r\n"
        #expect(lines == [leapDay, leapDay, "Date: Fri, 01 Mar 2024 00:00:00 GMT\r\n"])
    }
}
