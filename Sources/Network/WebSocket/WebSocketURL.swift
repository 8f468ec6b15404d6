/// The address of a node: `ws://host[:port][/path][?query]` (RFC 6455, section 3), or the same with `http`.
///
/// Equality ignores the case of the host, an explicit default port and a final slash. ``text`` keeps the original
/// spelling.
package struct WebSocketURL: Sendable {
    /// The protocol between nodes.
    package enum Scheme: String, Hashable, Sendable {
        case webSocket = "ws"
        case http
    }

    /// The longest address, in bytes.
    package static let maxBytes = 2_048

    /// The port of both schemes where none is written.
    package static let defaultPort: UInt16 = 80

    /// The parts are on the heap, because nodes keep thousands of addresses and copy them often.
    private let parts: Parts

    /// The original text.
    package var text: String { parts.text }
    package var scheme: Scheme { parts.scheme }
    /// The host in lower case; an IPv6 address without its brackets.
    package var host: String { parts.host }
    /// The value of the Host field of a request to this address: an IPv6 address in brackets, no default port.
    package var hostField: String { parts.hostField }
    /// The port, 1 to 65535.
    package var port: UInt16 { parts.port }
    /// The path as written, with the query; `/` if there is none.
    package var path: String { parts.path }
    /// The common form of equal addresses: lower case, no default port, no final slash.
    package var normalized: String { parts.normalized }
    /// The common form of all addresses of the same listener, as far as their text shows: ``normalized`` with the
    /// scheme `ws`, and with `localhost` for the loopback addresses.
    package var place: String { parts.place }
    /// The IP address to connect to instead of looking up the host; see ``pinned(to:)``.
    package var pinnedIP: String? { parts.pinnedIP }

    /// Whether the address leads to the machine that dials it.
    package var isLoopback: Bool {
        // A host name may begin with 127 as well.
        Self.commonName(of: host) == "localhost" || (host.hasPrefix("127.") && !host.contains(where: \.isLetter))
    }

    /// Reads an address.
    package init(_ text: String) throws(WebSocketURLError) {
        if let plain = Parts(plain: text) {
            parts = plain
            return
        }
        guard text.utf8.count <= Self.maxBytes else { throw .tooLong(bytes: text.utf8.count) }
        if let byte = text.utf8.first(where: { $0 <= 0x20 || $0 >= 0x7F }) { throw .invalidByte(byte) }
        let (scheme, rest) = try Self.splitScheme(text)
        guard !rest.utf8.contains(UInt8(ascii: "#")) else { throw .fragment(text) }
        let pathStart = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
        let authority = try Authority(rest[..<pathStart], in: text)
        let path = rest[pathStart...]
        parts = Parts(
            text: text,
            scheme: scheme,
            host: authority.host,
            port: authority.port ?? Self.defaultPort,
            path: path.first == "/" ? String(path) : "/" + path
        )
    }

    private init(parts: Parts) {
        self.parts = parts
    }

    /// Returns an address that leads to one IP address of the host, while requests still name the host. It equals no
    /// other address, and its ``text`` is only for people.
    package func pinned(to ip: String) -> WebSocketURL { WebSocketURL(parts: Parts(parts, pinnedTo: ip)) }

    private final class Parts: Sendable {
        let text: String
        let scheme: Scheme
        let host: String
        let hostField: String
        let port: UInt16
        let path: String
        let normalized: String
        let place: String
        let pinnedIP: String?

        init(_ other: Parts, pinnedTo ip: String) {
            text = "\(other.text) at \(ip)"
            scheme = other.scheme
            host = other.host
            hostField = other.hostField
            port = other.port
            path = other.path
            normalized = "\(other.normalized) at \(ip)"
            place = "\(other.place) at \(ip)"
            pinnedIP = ip
        }

        /// Reads the form in which nodes write their own address, `ws://host:port`, with the least work: nodes read many
        /// addresses while a mesh forms. Returns nil for any other form.
        init?(plain text: String) {
            let (start, bytes) = ("ws://".utf8, text.utf8)
            guard bytes.count <= maxBytes, bytes.starts(with: start) else { return nil }
            let authority = bytes.dropFirst(start.count)
            let host = authority.prefix(while: Authority.isNameByte)
            let digits = authority.dropFirst(host.count + 1)
            guard !host.isEmpty, authority.dropFirst(host.count).first == UInt8(ascii: ":"),
                digits.allSatisfy(\.isASCIIDigit), digits.first != UInt8(ascii: "0"),
                let port = UInt16(Substring(digits)),
                port != defaultPort
            else { return nil }
            self.text = text
            scheme = .webSocket
            self.host = String(Substring(host))
            self.port = port
            hostField = String(Substring(authority))
            path = "/"
            pinnedIP = nil
            normalized = text
            place = WebSocketURL.isLocalIPv4(self.host) ? "ws://localhost:\(port)" : text
        }

        init(text: String, scheme: Scheme, host: String, port: UInt16, path: String) {
            self.text = text
            self.scheme = scheme
            self.host = host
            self.port = port
            self.path = path
            pinnedIP = nil
            hostField = WebSocketURL.hostField(host, port)
            let end = WebSocketURL.withoutLastSlash(path)
            let form = "\(scheme.rawValue)://\(hostField)\(end)"
            // Most addresses are already in this form, and then share one string.
            normalized = form == text ? text : form
            let name = WebSocketURL.commonName(of: host)
            let isCommon = scheme == .webSocket && name == host
            place = isCommon ? normalized : "ws://\(WebSocketURL.hostField(name, port))\(end)"
        }
    }

    private static func hostField(_ host: String, _ port: UInt16) -> String {
        let bracketed = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host
        return port == defaultPort ? bracketed : "\(bracketed):\(port)"
    }

    /// Returns the common name of a host with several spellings: an IPv6 address in full, and `localhost` for the
    /// loopback and unspecified addresses.
    private static func commonName(of host: String) -> String {
        guard host.utf8.contains(UInt8(ascii: ":")), let groups = IPv6Grammar.groups(of: host) else {
            return isLocalIPv4(host) ? "localhost" : host
        }
        if groups.dropLast().allSatisfy({ $0 == 0 }), groups[7] <= 1 { return "localhost" }
        if groups[..<5].allSatisfy({ $0 == 0 }), groups[5] == 0xFFFF {
            return commonName(of: groups[6...].map { "\($0 >> 8).\($0 & 0xFF)" }.joined(separator: "."))
        }
        return groups.map { String($0, radix: 16) }.joined(separator: ":")
    }

    private static func isLocalIPv4(_ host: String) -> Bool { host == "127.0.0.1" || host == "0.0.0.0" }

    /// Removes a final slash from a path. Keeps it behind a query, where it has a meaning, and if there are several,
    /// because the result could then be shortened again.
    private static func withoutLastSlash(_ path: String) -> Substring {
        let dropsSlash = path.hasSuffix("/") && !path.hasSuffix("//") && !path.utf8.contains(UInt8(ascii: "?"))
        return dropsSlash ? path.dropLast() : path[...]
    }

    private static func splitScheme(_ text: String) throws(WebSocketURLError) -> (Scheme, Substring) {
        guard let colon = text.firstIndex(of: ":"), text[colon...].hasPrefix("://") else { throw .noScheme(text) }
        let name = text[..<colon].lowercased()
        guard name != "wss", name != "https" else { throw .encrypted(text) }
        guard let scheme = Scheme(rawValue: name) else { throw .unknownScheme(name) }
        return (scheme, text[colon...].dropFirst(3))
    }
}

extension WebSocketURL: Hashable {
    package static func == (left: WebSocketURL, right: WebSocketURL) -> Bool {
        left.normalized == right.normalized
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(normalized)
    }
}

extension WebSocketURL: CustomStringConvertible {
    package var description: String { text }
}

extension WebSocketURL {
    /// The part between the two slashes and the path: a host and an optional port (RFC 3986, section 3.2).
    struct Authority {
        let host: String
        let port: UInt16?

        /// - Parameter text: the whole address, for the error.
        init(_ authority: Substring, in text: String) throws(WebSocketURLError) {
            guard !authority.utf8.contains(UInt8(ascii: "@")) else { throw .userInfo(text) }
            let hostEnd: Substring.Index
            if authority.first == "[" {
                guard let bracket = authority.firstIndex(of: "]") else { throw .invalidHost(String(authority)) }
                host = authority[..<bracket].dropFirst().lowercased()
                hostEnd = authority.index(after: bracket)
                guard IPv6Grammar.groups(of: host) != nil else { throw .invalidHost(host) }
            } else {
                hostEnd = authority.firstIndex(of: ":") ?? authority.endIndex
                host = authority[..<hostEnd].lowercased()
                guard !host.isEmpty else { throw .noHost(text) }
                guard host.utf8.allSatisfy(Self.isNameByte) else { throw .invalidHost(host) }
            }
            port = try Self.port(authority[hostEnd...])
        }

        /// Reads the port behind the host, if there is one.
        private static func port(_ rest: Substring) throws(WebSocketURLError) -> UInt16? {
            guard let first = rest.first else { return nil }
            let digits = rest.dropFirst()
            let isNumber = !digits.isEmpty && digits.utf8.allSatisfy(\.isASCIIDigit)
            guard first == ":", isNumber, let port = UInt16(digits), port > 0 else { throw .invalidPort(String(rest)) }
            return port
        }

        /// Whether the byte is allowed in a name or an IPv4 address. No percent-encoded name resolves.
        fileprivate static func isNameByte(_ byte: UInt8) -> Bool {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
                UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"):
                true
            default:
                false
            }
        }
    }
}

/// Why a text is not a valid address.
package enum WebSocketURLError: Error, Equatable {
    /// The text is longer than ``WebSocketURL/maxBytes``.
    case tooLong(bytes: Int)
    /// The text has a space, a control character or a byte that is not ASCII.
    case invalidByte(UInt8)
    /// The text does not begin with a scheme.
    case noScheme(String)
    /// The scheme requires TLS, which is not supported.
    case encrypted(String)
    /// The scheme is neither ws nor http.
    case unknownScheme(String)
    /// A fragment identifier, which RFC 6455, section 3 forbids.
    case fragment(String)
    /// A user name or password before the host.
    case userInfo(String)
    /// There is no host.
    case noHost(String)
    /// The host is neither a name nor an address.
    case invalidHost(String)
    /// The text behind the host is not a port.
    case invalidPort(String)
}

extension WebSocketURLError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .tooLong(let bytes): "address has \(bytes) bytes, the limit is \(WebSocketURL.maxBytes)"
        case .invalidByte(let byte): "address has the byte \(byte), expected visible ASCII characters"
        case .noScheme(let text): "\"\(text)\" has no scheme, expected ws://host:port or http://host:port"
        case .encrypted(let text): "\"\(text)\" wants TLS, which is not supported; expected ws:// or http://"
        case .unknownScheme(let name): "scheme is \"\(name)\", expected ws or http"
        case .fragment(let text): "\"\(text)\" has a fragment, expected none after the path"
        case .userInfo(let text): "\"\(text)\" has a user name, expected ws://host:port"
        case .noHost(let text): "\"\(text)\" has no host, expected ws://host:port"
        case .invalidHost(let host): "host is \"\(host)\", expected a name, an IPv4 address or [an IPv6 address]"
        case .invalidPort(let text): "\"\(text)\" follows the host, expected a colon and a port from 1 to 65535"
        }
    }
}

/// The written form of IPv6 addresses (RFC 4291, section 2.2).
enum IPv6Grammar {
    private static let colon = UInt8(ascii: ":")

    /// Returns the eight groups of an address; nil if `text` is none.
    ///
    /// An address has eight groups of hexadecimal digits, or fewer and one `::`. The last two groups may be an IPv4
    /// address. Zones are not supported.
    static func groups(of text: String) -> [UInt16]? {
        var pieces = text.utf8.split(separator: colon, omittingEmptySubsequences: false)[...]
        if pieces.first?.isEmpty == true {
            guard text.hasPrefix("::") else { return nil }
            pieces.removeFirst()
        }
        if pieces.count > 1, pieces.last?.isEmpty == true {
            guard text.hasSuffix("::") else { return nil }
            pieces.removeLast()
        }
        var end: [UInt16] = []
        if let last = pieces.last, last.contains(UInt8(ascii: ".")) {
            guard let groups = groups(ofIPv4: last) else { return nil }
            pieces.removeLast()
            end = groups
        }
        var groups: [UInt16] = []
        var gap: Int?
        for piece in pieces {
            if piece.isEmpty, gap == nil {
                gap = groups.count
            } else {
                guard let group = group(piece) else { return nil }
                groups.append(group)
            }
        }
        groups += end
        guard let gap else { return groups.count == 8 ? groups : nil }
        guard groups.count < 8 else { return nil }
        groups.insert(contentsOf: repeatElement(0, count: 8 - groups.count), at: gap)
        return groups
    }

    private static func group(_ piece: Substring.UTF8View) -> UInt16? {
        let isWritten = piece.allSatisfy {
            $0.isASCIIDigit || (UInt8(ascii: "a")...UInt8(ascii: "f")).contains($0 | 0x20)
        }
        return piece.count <= 4 && isWritten ? UInt16(Substring(piece), radix: 16) : nil
    }

    private static func groups(ofIPv4 piece: Substring.UTF8View) -> [UInt16]? {
        let parts = piece.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let bytes = parts.compactMap { $0.count <= 3 && $0.allSatisfy(\.isASCIIDigit) ? UInt8(Substring($0)) : nil }
        guard parts.count == 4, bytes.count == 4 else { return nil }
        return [UInt16(bytes[0]) << 8 | UInt16(bytes[1]), UInt16(bytes[2]) << 8 | UInt16(bytes[3])]
    }
}

extension UInt8 {
    /// Whether this is one of the ten digits in ASCII.
    var isASCIIDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
}
