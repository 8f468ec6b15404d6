/// How the messages between nodes travel. This decides which faults are possible, and what each of them does.
package enum Traffic: Sendable {
    case connections
    /// Datagrams, perhaps besides connections.
    case datagrams
    /// Single messages without any socket. Faults treat them like datagrams.
    case messages

    /// Whether a fault can lose, repeat or reorder one message without affecting the others.
    package var hasSingleMessages: Bool { self != .connections }
}
