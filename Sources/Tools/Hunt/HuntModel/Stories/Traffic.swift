/// How the messages between nodes travel. Some faults do something else to each kind, and some meet only single messages.
package enum Traffic: Sendable {
    case connections
    /// Datagrams, perhaps besides connections.
    case datagrams
    /// Single messages without any socket. They fare like datagrams.
    case messages

    /// Whether a message can be lost, repeated or overtaken by itself.
    package var hasSingleMessages: Bool { self != .connections }
}
