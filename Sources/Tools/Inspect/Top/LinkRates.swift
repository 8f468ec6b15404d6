import ControlAPI

/// The bytes on each direction of each link, and how fast they grow from one status to the next.
struct LinkRates {
    struct Link: Equatable {
        let from: String
        let to: String
        let sent: Int
        /// Nil if the receiver has no counts.
        let received: Int?
        /// Nil after the first status, and if the count has begun anew.
        let bytesPerSecond: Int?
    }

    /// Events cause further statuses, and rates over such short times would flicker.
    private static let minSeconds = 0.5

    /// Those with the most bytes first.
    private(set) var links: [Link] = []
    private var last: (uptime: Double, traffic: [String: PeerTraffic])?

    mutating func measure(_ status: ClusterStatus) {
        guard let uptime = status.supervisor?.uptimeSeconds else { return }
        // A new daemon has a lower uptime.
        let before = last.flatMap { $0.uptime <= uptime ? $0 : nil }
        if let before, uptime - before.uptime < Self.minSeconds { return }
        let traffic: [String: PeerTraffic] = status.nodes.reduce(into: [:]) { $0[$1.name.text] = $1.traffic }
        links = []
        for node in status.nodes {
            guard let own = node.traffic else { continue }
            for peer in own.peers where own[peer].sent > 0 {
                let sent = own[peer].sent
                let rate = before.flatMap { before -> Int? in
                    guard let earlier = before.traffic[node.name.text]?[peer].sent, earlier <= sent else { return nil }
                    return Int(Double(sent - earlier) / (uptime - before.uptime))
                }
                let received = traffic[peer]?[node.name.text].received
                links.append(Link(from: node.name.text, to: peer, sent: sent, received: received, bytesPerSecond: rate))
            }
        }
        links.sort { $0.sent > $1.sent }
        last = (uptime, traffic)
    }
}
