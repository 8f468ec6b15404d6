import Basics
import ControlAPI
import Posix

/// Where a node listens, for people.
extension NodeStatus {
    private static let maxShownSockets = 4
    private static let usualHosts = ["0.0.0.0", "[::]", "127.0.0.1", "[::1]"]

    /// Whether the node has a socket of which cluster.yaml does not tell.
    var hasUndeclaredSockets: Bool {
        let declared = [port] + ports.values
        return (listens ?? []).contains {
            $0.transport != "tcp" || !declared.contains($0.port) || !isOnUsualHost($0) || standIn(for: $0) != nil
        }
    }

    /// Adds the listeners that the daemon has not seen being opened: all of them without a wire.
    package mutating func addListenersFromKernel() throws(SystemCallError) {
        guard let pid = pid.flatMap(Int32.init(exactly:)) else { return }
        let (tcp, udp) = try TCPSocket.addressesServed(by: ProcessTree.members(under: pid))
        let known = (listens ?? []).filter { $0.transport == "tcp" }.map { $0.actual ?? ":\($0.port)" }
        let missing = tcp.filter { address in !known.contains { $0.hasSuffix(":\(address.port ?? 0)") } }
        func sockets(_ transport: String, _ addresses: [SocketAddress]) -> [ListeningSocket] {
            addresses.map { ListeningSocket(transport: transport, host: $0.host, port: Int($0.port ?? 0)) }
        }
        // Unlike the kernel's table, the daemon can tell a UDP listener from a socket that only sends.
        listens = (listens ?? sockets("udp", udp)) + sockets("tcp", missing)
    }

    /// Returns `7946/tcp+udp 7373/tcp 127.0.0.2:53/udp`, with the node's PORT first; empty if unknown.
    package func socketsText(isComplete: Bool = false) -> String {
        guard let listens else { return "" }
        let sorted = listens.sorted(on: { $0.port == port ? 0 : $0.port })
        let places = sorted.map(place).distinct
        let shown = places.prefix(isComplete ? .max : Self.maxShownSockets).map { text in
            let transports = Set(listens.filter { place(of: $0) == text }.map(\.transport))
            return "\(text)/\(transports.sorted().joined(separator: "+"))"
        }
        let rest = places.count > shown.count ? ["+\(places.count - shown.count)"] : []
        return shown.isEmpty ? "-" : (shown + rest).joined(separator: " ")
    }

    /// `localhost:8004 localhost:9100→9090`, where an arrow leads to a port that has another number, and is not the main one.
    package var publishedText: String {
        published.sorted(by: <).map { "localhost:\($0)" + ($1 == port || $1 == $0 ? "" : "→\($1)") }.joined(
            separator: " "
        )
    }

    private func place(of socket: ListeningSocket) -> String {
        (isOnUsualHost(socket) ? "" : "\(socket.host):") + "\(socket.port)" + (standIn(for: socket) ?? "")
    }

    private func isOnUsualHost(_ socket: ListeningSocket) -> Bool {
        socket.host == host || Self.usualHosts.contains(socket.host)
    }

    /// Returns `→61080` for a port that programs outside the cluster find only under another number.
    private func standIn(for socket: ListeningSocket) -> String? {
        let alike = (listens ?? []).filter { $0.transport == socket.transport && $0.port == socket.port }
        guard alike.allSatisfy({ $0.actual != nil }), let port = alike.first?.actual?.split(separator: ":").last,
            port != "\(socket.port)"
        else { return nil }
        return "→\(port)"
    }
}
