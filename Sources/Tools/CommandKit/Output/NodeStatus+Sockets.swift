import ControlAPI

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

    /// `7946/tcp+udp 7373/tcp 127.0.0.2:53/udp`, with the node's PORT first; empty if unknown.
    package var socketsText: String {
        guard let listens else { return "" }
        let sorted = listens.sorted { ($0.port == port ? 0 : $0.port) < ($1.port == port ? 0 : $1.port) }
        var seen: Set<String> = []
        let places = sorted.map(place).filter { seen.insert($0).inserted }
        let shown = places.prefix(Self.maxShownSockets).map { text in
            let transports = Set(listens.filter { place(of: $0) == text }.map(\.transport))
            return "\(text)/\(transports.sorted().joined(separator: "+"))"
        }
        let rest = places.count > shown.count ? ["+\(places.count - shown.count)"] : []
        return shown.isEmpty ? "-" : (shown + rest).joined(separator: " ")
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
