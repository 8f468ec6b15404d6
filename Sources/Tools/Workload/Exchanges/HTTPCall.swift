import ClusterConfig
import HTTP1
import Posix
import Submitting
import WireCalls

/// An HTTP request to a node.
struct HTTPCall {
    let method: String
    let target: String
    let body: String
    let port: NodePort
    /// These replace the usual ones of the same name.
    var headers: [(name: String, value: String)] = []

    /// Returns whether a text is a valid value of a header (RFC 9110, section 5.5).
    static func fitsInHeader(_ text: String) -> Bool { text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 } }

    var bytes: [UInt8] {
        var fields = HTTPFields([("Host", port.authority)] + TransactionClient.fields(presenting: port.token))
        if method != "GET" || !body.isEmpty { fields.add("Content-Length", String(body.utf8.count)) }
        if let first = body.first {
            let other = body.contains("=") ? "application/x-www-form-urlencoded" : "text/plain"
            fields.add("Content-Type", "{[\"".contains(first) ? "application/json" : other)
        }
        for (name, value) in headers { fields.set(name, value) }
        var bytes: [UInt8] = []
        HTTPRequestHead(method: method, target: target, fields: fields).serialize(into: &bytes)
        return bytes + body.utf8
    }

    /// Returns whether a status asks for the same request at another place. 303 says that a write has been dealt with
    /// (RFC 9110, section 15.4.4).
    func isRedirected(by status: Int, isRead: Bool) -> Bool {
        [301, 302, 307, 308].contains(status) || status == 303 && isRead
    }
}

/// A whole response.
struct HTTPAnswer {
    let status: Int
    let body: AnswerText
    let location: String?
    /// Whether only the end of the connection marked its end. A node that dies while it answers looks the same.
    let mayBeTruncated: Bool
}

/// The places to which a request may be redirected: the ports of the copy's nodes, and nothing else.
struct RedirectionTargets {
    let nodes: [NodeSettings]
    let loopback: Loopback

    /// Returns where a `Location` leads; nil if that is no node.
    func resolve(_ location: String, from origin: HTTPCall) -> (NodePort, target: String)? {
        guard location.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else { return nil }
        let reference = location.prefix { $0 != "#" }
        guard let scheme = ["http://", "//"].first(where: reference.lowercased().hasPrefix) else {
            if reference.hasPrefix("/") { return (origin.port, String(reference)) }
            if reference.prefix(while: { $0 != "/" && $0 != "?" }).contains(":") { return nil }
            let path = origin.target.prefix { $0 != "?" }
            let folder = reference.hasPrefix("?") ? path : path[...(path.lastIndex(of: "/") ?? path.startIndex)]
            return (origin.port, String(folder + reference.trimmingPrefix("./")))
        }
        let authority = reference.dropFirst(scheme.count).prefix { $0 != "/" && $0 != "?" }
        let target = reference[authority.endIndex...]
        let colon = authority.hasSuffix("]") ? nil : authority.lastIndex(of: ":")
        guard let port = colon.map({ Int(authority[$0...].dropFirst()) }) ?? 80 else { return nil }
        let host = authority[..<(colon ?? authority.endIndex)].lowercased()
        let address = SocketAddress(literalWithPort: "\(host):1")
        let isLocal = host == "localhost" || address?.isLocalhost == true || address?.isAny == true
        let node = nodes.first { node in
            // With separate hosts, `localhost` is the node that has answered.
            let isAtHost =
                isLocal
                ? loopback.hosts == nil || node.name == origin.port.node : [node.host, node.name.text].contains(host)
            return isAtHost && node.listeningPorts.contains(port)
        }
        return node.map { (NodePort(port, of: $0, loopback), (target.hasPrefix("/") ? "" : "/") + target) }
    }
}
