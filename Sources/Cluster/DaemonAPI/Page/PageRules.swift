import ClusterConfig
import ControlAPI
import HTTP1
import Posix

/// Decides what a browser may do: the page everything that it needs, and other sites' pages nothing.
///
/// - Anybody may read the files. They are the same for everybody.
/// - The page exchanges the key in its address for a cookie, with which it may use the control API.
/// - A request for an unknown host name comes from a page that has rebound its name to this machine; one with a foreign
///   `Origin` or `Sec-Fetch-Site` from a page that this machine serves at another port, to which cookies go as well.
struct PageRules {
    let key: String
    var access = PageAccess()
    /// The ticket of the ``PagePass``, which opens a session as the key does.
    var ticket: String?

    enum Decision: Equatable {
        case file(String)
        /// The key is right; the answer sets this cookie.
        case session(cookie: String)
        case api
        /// A page with a session asks for its pass.
        case pass
        /// A waiting page asks whether this is its daemon.
        case proof
        /// A page with a session sends a part of a recording, and gets it back without secrets.
        case mask
    }

    /// The header fields of files: they may load each other, talk to the daemon, and do nothing else.
    static let fieldsOfFiles = [
        (
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
                + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
        ),
        ("Cross-Origin-Opener-Policy", "same-origin"),
        ("Referrer-Policy", "no-referrer"),
    ]

    private static let adviceOnKey = "open the address that this prints: supervisor ui"

    /// Returns the sentence that says how to serve the page at an origin.
    static func advice(_ origin: String) -> String {
        "If this address is yours, write `ui: {origins: [\"\(origin)\"]}` into cluster.yaml, "
            + "then: supervisor up --update"
    }

    func decide(on request: HTTPRequestHead, body: [UInt8]) throws(RequestRefusal) -> Decision {
        let host = request.fields["Host"] ?? ""
        guard let (name, port) = Self.parts(of: host.lowercased()), isOwn(name) else {
            let scheme = request.fields["X-Forwarded-Proto"] == "https" ? "https" : "http"
            throw RequestRefusal(.forbidden, "the page is not served at \(host). " + Self.advice("\(scheme)://\(host)"))
        }
        let path = request.path ?? ""
        let isForAPI = path.hasPrefix("/v1/")
        guard isForAPI || path == "/session" || path == "/proof" else {
            try Self.require(["GET", "HEAD"], request, path)
            return .file(path == "/" ? "mesh.html" : String(path.dropFirst()))
        }
        try requireOwnPage(request.fields, host: host)
        // Browsers send the cookies of localhost to all its ports, so the name tells the ports apart.
        let cookie = "mesh-\(port)"
        if isForAPI {
            let values = Self.cookies(cookie, in: request.fields)
            guard values.contains(where: { Self.matches($0.utf8, key) }) else {
                throw RequestRefusal(.noSession, Self.adviceOnKey, fields: [("WWW-Authenticate", "Cookie")])
            }
            guard path == "/v1/pass" || path == "/v1/mask" else { return .api }
            try Self.require(["POST"], request, path)
            return path == "/v1/pass" ? .pass : .mask
        }
        try Self.require(["POST"], request, path)
        if path == "/proof" { return .proof }
        guard [key, ticket].compactMap(\.self).contains(where: { Self.matches(body, $0) }) else {
            throw RequestRefusal(.forbidden, "this is not the page's key; \(Self.adviceOnKey)")
        }
        let secure = request.fields["Origin"]?.hasPrefix("https:") == true ? "; Secure" : ""
        return .session(cookie: "\(cookie)=\(key); Path=/v1; HttpOnly; SameSite=Strict\(secure)")
    }

    /// Splits `name:port` or `name`; nil if the port is invalid.
    private static func parts(of host: some StringProtocol) -> (name: String, port: UInt16)? {
        guard !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") else { return (String(host), 80) }
        let digits = host[colon...].dropFirst()
        guard digits.allSatisfy(\.isNumber), let port = UInt16(digits) else { return nil }
        return (String(host[..<colon]), port)
    }

    /// Whether the page is served under a host name. The port does not count, because `ssh -L` and proxies change it.
    private func isOwn(_ name: String) -> Bool {
        if ["localhost", "127.0.0.1", "[::1]"].contains(name) { return true }
        // DNS rebinding needs a name, so a literal address is safe.
        if access.listen == .all, SocketAddress(literal: name, port: 0) != nil { return true }
        return access.origins.contains { $0.split(separator: "/").last.flatMap(Self.parts)?.name == name }
    }

    /// Proxies rewrite `Host` or `Origin`, so the browser's own verdict in `Sec-Fetch-Site` comes first. No page can set
    /// that field, but browsers send it only over https and to localhost.
    private func requireOwnPage(_ fields: HTTPFields, host: String) throws(RequestRefusal) {
        let sites = fields.values("Sec-Fetch-Site")
        if sites == ["same-origin"] { return }
        guard sites.allSatisfy({ $0 == "none" }) else {
            throw RequestRefusal(.forbidden, "requests of other pages are not allowed")
        }
        let own = ["http://\(host)", "https://\(host)"] + access.origins
        if let origin = fields.values("Origin").first(where: { !own.contains($0) }) {
            throw RequestRefusal(.forbidden, "requests from \(origin) are not allowed. " + Self.advice(origin))
        }
    }

    private static func require(
        _ methods: [String],
        _ request: HTTPRequestHead,
        _ path: String
    ) throws(RequestRefusal) {
        guard !methods.contains(request.method) else { return }
        throw RequestRefusal(method: request.method, at: path, allowed: methods)
    }

    /// Returns the values of the cookies with this name (RFC 6265, section 5.4).
    private static func cookies(_ name: String, in fields: HTTPFields) -> [Substring] {
        fields.values("Cookie").flatMap { $0.split(separator: ";") }.compactMap { pair in
            let pair = pair.drop { $0 == " " }
            return pair.hasPrefix("\(name)=") ? pair.dropFirst(name.count + 1) : nil
        }
    }

    /// Compares all bytes, so that the time does not tell how many are right.
    private static func matches(_ guess: some Collection<UInt8>, _ key: String) -> Bool {
        guess.count == key.utf8.count && zip(guess, key.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
