import ControlAPI

/// Counts the connections of each client process at the control socket. A client that leaks connections is refused
/// before it uses up those of commands and nodes.
struct ClientConnections {
    /// The total limit, besides one link for each node.
    static let maxTotal = 1_024
    /// The limit for one process.
    static let maxPerProcess = 256

    private var owners: [UInt64: Int32] = [:]
    private var counts: [Int32: Int] = [:]

    /// Counts a connection on its first request.
    ///
    /// - Throws: if the process has too many connections.
    mutating func add(_ connection: UInt64, of process: Int32) throws(APIError) {
        guard owners[connection] == nil else { return }
        let count = counts[process, default: 0]
        guard count < Self.maxPerProcess else {
            throw APIError(
                .unavailable,
                "process \(process) has \(count) connections to the daemon open, the most for one process; close some of them"
            )
        }
        owners[connection] = process
        counts[process] = count + 1
    }

    mutating func remove(_ connection: UInt64) {
        guard let process = owners.removeValue(forKey: connection), let count = counts[process] else { return }
        counts[process] = count > 1 ? count - 1 : nil
    }
}
