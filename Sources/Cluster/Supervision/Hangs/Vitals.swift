import Basics

/// What the kernel and the wire show of a program's processes at one moment.
package struct Vitals: Sendable {
    /// What the wire has carried so far.
    package struct Traffic: Sendable {
        package var sentMessages = 0
        package var deliveredDatagrams = 0

        package init() {}
    }

    /// By their ids; empty if they are unknown.
    package var threads: [Int32: ThreadUse] = [:]
    /// By their inodes; nil if they are unknown.
    package var sockets: [UInt64: SocketUse]?
    /// The local and remote ports of this machine's recently closed connections; nil if they are unknown.
    package var closedConnections: Set<SIMD2<UInt16>>?
    /// Nil without the wire.
    package var traffic: Traffic?
    package var processorTime = Duration.zero
    package var logEnd: Int64 = 0
    /// A count that grows while the processes write data to any descriptor.
    package var writtenBytes = 0
    /// Whether the program has been ready, and now owes the health check an answer.
    package var isAwaited = false

    package init() {}

    /// Whether no thread can go on: the program is stopped by a signal, or is in a deadlock.
    package var isStuck: Bool {
        let states = threads.values.map(\.state).filter { $0 != .awaitsChild }
        return !states.isEmpty && states.allSatisfy { $0 == .stopped || $0 == .awaitsLock }
    }

    /// Whether the program has dialled a port of its own at which connections wait.
    var awaitsItself: Bool {
        let all = (sockets ?? [:]).values
        return all.contains { socket in
            guard case .listener(let port) = socket.kind, socket.waiting > 0 else { return false }
            return all.contains { $0.kind == .connection(toLocalPort: port) }
        }
    }

    package var hasUnreadDatagrams: Bool {
        sockets?.values.contains { $0.kind.takesDatagrams && $0.waiting > 0 } ?? false
    }
}
