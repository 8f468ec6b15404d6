import Basics

/// The latest contents of a pool's file. By the time a loop of transactions is recognised, it has changed the file.
struct PoolHistory {
    /// The largest file that is remembered.
    static let maxBytes = 4 << 20
    /// How far the history reaches back: longer than it takes to recognise a loop.
    static let reach = Duration.seconds(10)
    private static let maxVersions = 4

    private var versions: [(since: Instant, bytes: [UInt8])] = []

    /// The file was read, and is a whole JSON array.
    mutating func read(_ bytes: [UInt8], now: Instant) {
        if bytes == versions.last?.bytes { return }
        versions.removeFirst(indexOfEarlier(now: now))
        if versions.count == Self.maxVersions { versions.removeLast() }
        versions.append((now, bytes))
    }

    /// Returns the content of ``reach`` ago, or else the first one.
    func earlier(now: Instant) -> [UInt8]? {
        versions.isEmpty ? nil : versions[indexOfEarlier(now: now)].bytes
    }

    private func indexOfEarlier(now: Instant) -> Int {
        versions.lastIndex { now - $0.since >= Self.reach } ?? 0
    }
}
