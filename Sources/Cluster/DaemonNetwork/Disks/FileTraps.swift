import Basics
import ControlAPI
import Glibc
import Posix

/// Waits for a node's call on a file.
package struct FileTrap {
    package let id: Int
    /// Its file is a pattern, for the whole path or for the last name in it.
    let call: FileCall
    /// Nil for any node.
    let node: String?
    /// How many matching calls have yet to come, including the one that is held.
    fileprivate var remaining: Int
    /// Whether the node is stopped after the call, instead of before it.
    let isAfter: Bool

    package init(id: Int, _ call: FileCall, of node: String?, nth: Int, isAfter: Bool) {
        self.id = id
        self.call = call
        self.node = node
        remaining = nth
        self.isAfter = isAfter
    }

    fileprivate func matches(_ other: FileCall, of caller: String) -> Bool {
        other.operation == call.operation && (node ?? caller) == caller
            && [other.file, File.split(other.file).name].contains { (name: String) in fnmatch(call.file, name, 0) == 0 }
    }
}

/// Counts the nodes' calls on files, and decides which of them a ``FileTrap`` holds.
package final class FileTraps {
    /// The most patterns that we count. A program with random file names would otherwise add them for ever.
    private static let maxCounts = 200

    private var armed: [FileTrap] = []
    /// The action that lets each held call go on, by the id of its trap.
    private var releases: [Int: () -> Void] = [:]
    private var counts: [FileCall: FileCallCount] = [:]

    func arm(_ trap: FileTrap) { armed.append(trap) }

    /// Counts a call, and returns the trap that holds it. The caller then has to ``hold(_:release:)`` it.
    func trap(for call: FileCall, of node: String) -> FileTrap? {
        let pattern = call.generalised
        if counts[pattern] != nil || counts.count < Self.maxCounts {
            counts[pattern, default: FileCallCount(pattern, count: 0, first: Timestamp.microsecondsNow())].count += 1
        }
        for index in armed.indices where armed[index].matches(call, of: node) { armed[index].remaining -= 1 }
        return armed.firstIndex { $0.remaining <= 0 && $0.matches(call, of: node) }.map { armed.remove(at: $0) }
    }

    func hold(_ trap: FileTrap, release: @escaping () -> Void) { releases[trap.id] = release }

    func isHolding(_ trap: FileTrap) -> Bool { releases[trap.id] != nil }

    /// Disarms a trap, or lets its call go on. Returns false if the trap is not one of these.
    func release(_ id: Int) -> Bool {
        if let index = armed.firstIndex(where: { $0.id == id }) {
            armed.remove(at: index)
            return true
        }
        return releases.removeValue(forKey: id)?() != nil
    }

    /// Returns the calls since the last time, the earliest first.
    package func takeCounts() -> [FileCallCount] { exchange(&counts, with: [:]).values.sorted(on: \.first) }
}
