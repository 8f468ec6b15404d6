import Glibc

/// Whether the tests try all their seeds and rounds. `swift test` tries a few, and `.ci/long` sets `FULL_TESTS=1`.
package let isFullRun = getenv("FULL_TESTS").map { String(cString: $0) } == "1"

/// Returns a number of rounds, or another measure of a test's work, for this kind of run.
package func amount(quick: Int, full: Int) -> Int {
    isFullRun ? full : quick
}

/// Returns so many seeds, beginning with 1.
package func seeds(quick: Int, full: Int) -> ClosedRange<UInt64> {
    1...UInt64(amount(quick: quick, full: full))
}
