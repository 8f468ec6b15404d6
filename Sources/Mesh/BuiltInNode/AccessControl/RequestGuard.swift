import HTTP1
import Posix
import WebSocket

/// Rejects requests from web pages. Browsers name the page's origin in the `Origin` field. The `Host` field reveals DNS
/// rebinding, where the host name of a page has been made to resolve to this machine.
struct RequestGuard {
    private let allowedOrigins: [String]
    /// The names by which clients may ask for the node.
    private let names: [String]
    /// The addresses at which peers may dial the node, in their common form.
    private let places: Set<String>

    init(_ settings: WorkerSettings) {
        allowedOrigins = settings.allowedOrigins
        let address = settings.address
        let allowedNames = settings.allowedHosts.map { String(Self.withoutPort($0)) }
        names = ["localhost"] + [address?.host].compactMap(\.self).filter { $0 != "localhost" } + allowedNames
        let bound = settings.listen.filter { !$0.isLoopback && !$0.isAny }.map { "\($0)" }
        let port = address?.port ?? settings.port
        let allowed = settings.allowedHosts.map { Self.withoutPort($0) == $0 ? "\($0):\(port)" : $0 }
        places = Set((bound + allowed + [address?.hostField].compactMap(\.self)).compactMap(Self.place))
    }

    /// Returns why a request is rejected; nil if the request is allowed.
    func refusal(of head: HTTPRequestHead, checksHost: Bool = true) -> String? {
        let origins = head.fields.values("Origin")
        if let origin = origins.first(where: { !allowedOrigins.contains($0) }) {
            return "requests from the origin \(origin) are not allowed; "
                + "mesh.allowed_origins in cluster.yaml, or ALLOWED_ORIGINS, lists those that are"
        }
        guard checksHost, let host = head.fields["Host"] else { return nil }
        let name = Self.withoutPort(host).lowercased()
        // A full name may end with the dot of the DNS root.
        let isKnown = names.contains(name) || name.hasSuffix(".") && names.contains(String(name.dropLast()))
        // DNS rebinding needs a name, so any IP address is allowed.
        guard isKnown || SocketAddress(literal: name, port: 0) != nil else {
            return "this node is not \(host); ask for \(names.joined(separator: ", ")) or its IP address, "
                + "or add the name to ALLOWED_HOSTS"
        }
        return nil
    }

    /// Returns whether a Host field has an address at which only this node can listen.
    func isOwnAddress(_ host: String) -> Bool {
        Self.place(host).map(places.contains) ?? false
    }

    private static func place(_ host: String) -> String? { (try? WebSocketURL("ws://\(host)"))?.place }

    private static func withoutPort(_ host: String) -> Substring {
        if host.hasPrefix("["), let bracket = host.firstIndex(of: "]") { return host[...bracket] }
        return host.prefix { $0 != ":" }
    }
}

/// Lets web pages from allowed origins read responses (the CORS protocol of the Fetch standard). ``RequestGuard`` has
/// already rejected all other origins.
enum CrossOrigin {
    /// Returns the response fields for a preflight request, with which a browser asks whether a page may send the
    /// actual request. Returns nil for any other request.
    static func preflightFields(for request: HTTPRequestHead) -> HTTPFields? {
        guard request.method == "OPTIONS", request.fields["Origin"] != nil,
            request.fields["Access-Control-Request-Method"] != nil
        else { return nil }
        return HTTPFields([
            ("Access-Control-Allow-Methods", "GET, HEAD, POST"),
            ("Access-Control-Allow-Headers", "Authorization, Content-Type, Last-Event-ID"),
            ("Access-Control-Max-Age", "600"),
        ])
    }
}

extension HTTPFields {
    /// Returns these response fields, extended by those that let the requesting page read the response.
    func readable(byOriginOf request: HTTPFields?) -> HTTPFields {
        guard let origin = request?["Origin"] else { return self }
        var fields = self
        fields.add("Access-Control-Allow-Origin", origin)
        fields.add("Vary", "Origin")
        return fields
    }
}
