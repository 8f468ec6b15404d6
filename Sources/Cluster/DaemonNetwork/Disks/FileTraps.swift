import Basics
import ControlAPI
import EventLoop
import Glibc
import JSON
import Posix
import Supervision

/// Waits for a node's call on a file.
package struct FileTrap {
    package let id: Int
    /// Its file is a pattern, for the whole path or for the last name in it.
    let call: FileCall
    /// Nil for any node.
    let node: NodeName?
    /// How many matching calls have yet to come, including the one that is held.
    fileprivate var remaining: Int
    /// Whether the node is stopped after the call, instead of before it.
    let isAfter: Bool
    /// How long the call waits before the trap springs, as on a slow disk. Further matching calls wait with it.
    let delay: Duration
    /// A further test that a call has to pass before it counts.
    package var condition: (FileCall, _ node: NodeName) -> Bool = { _, _ in true }

    package init(id: Int, _ call: FileCall, of node: NodeName?, nth: Int, isAfter: Bool, delay: Duration) {
        self.id = id
        self.call = call
        self.node = node
        remaining = nth
        self.isAfter = isAfter
        self.delay = delay
    }

    fileprivate func matches(_ other: FileCall, of caller: NodeName) -> Bool {
        (node ?? caller) == caller && call.matches(other) { fnmatch($1, $0, 0) == 0 } && condition(other, caller)
    }
}

/// Counts the nodes' calls on files, and decides which of them a ``FileTrap`` holds.
package final class FileTraps {
    /// The most patterns that we count. A program with random file names would otherwise add them for ever.
    private static let maxCounts = 200

    private var armed: [FileTrap] = []
    /// The calls in each trap, by its id.
    private var held: [Int: [TrappedCall]] = [:]
    private var counts: [FileCall: FileCallCount] = [:]
    private var log = FileCallLog()
    /// The first call that each trap with a delay has held, by the trap's id.
    private var delayed: [Int: FileCallLog.Entry] = [:]

    func arm(_ trap: FileTrap) { armed.append(trap) }

    /// Counts a call, and returns the trap that holds it. The caller then has to ``hold(_:in:_:sprung:)`` it.
    func trap(for call: FileCall, of node: NodeName) -> FileTrap? {
        let entry = FileCallLog.Entry(call, of: node, at: Timestamp.microsecondsNow())
        log.add(entry)
        let pattern = call.generalised
        if counts[pattern] != nil || counts.count < Self.maxCounts {
            counts[pattern, default: FileCallCount(pattern, count: 0, first: entry.time)].count += 1
        }
        for index in armed.indices where armed[index].matches(call, of: node) { armed[index].remaining -= 1 }
        let trap = armed.first { $0.remaining <= 0 && $0.matches(call, of: node) }
        if let trap, trap.delay > .zero, delayed[trap.id] == nil { delayed[trap.id] = entry }
        return trap
    }

    func firstDelayedCall(in id: Int) -> FileCallLog.Entry? { delayed[id] }

    /// Holds a call. If it is the trap's first, `sprung` is called once all calls have reached the trap's moment.
    func hold(_ call: TrappedCall, in trap: FileTrap, _ loop: EventLoop, sprung: @escaping () -> Void) {
        held[trap.id, default: []].append(call)
        guard held[trap.id]?.count == 1 else { return }
        let spring = { [self] in
            armed.removeAll { $0.id == trap.id }
            guard let calls = held[trap.id], call.isWaiting else { return }
            if trap.isAfter { TrappedCall.carryOut(calls, on: loop, then: sprung) } else { sprung() }
        }
        if trap.delay == .zero { spring() } else { _ = loop.schedule(after: trap.delay, spring) }
    }

    /// Disarms a trap, and lets its calls go on. Returns false if the trap is not one of these.
    func release(_ id: Int) -> Bool {
        let isKnown = held[id] != nil || armed.contains { $0.id == id }
        armed.removeAll { $0.id == id }
        delayed[id] = nil
        for call in held.removeValue(forKey: id) ?? [] { call.release() }
        return isKnown
    }

    /// Returns the calls since the last time, the earliest first.
    package func takeCalls() -> JSONValue {
        let (counts, log) = (exchange(&counts, with: [:]), exchange(&log, with: FileCallLog()))
        return ["calls": .array(counts.values.sorted(on: \.first).map(\.json)), "log": .array(log.entries.map(\.json))]
    }
}
