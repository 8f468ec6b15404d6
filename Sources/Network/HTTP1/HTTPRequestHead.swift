/// The request line and fields of a request (RFC 9112, sections 3 and 5).
package struct HTTPRequestHead: Equatable, Sendable {
    /// The method, case-sensitive: `GET`.
    package var method: String

    /// The path and query, such as `/v1/logs?node=1`, or `*` for OPTIONS. If the request line has a whole URL, its host
    /// is in the Host field.
    package var target: String

    /// The digit behind `HTTP/1.`: 0 or 1.
    package var minorVersion: Int

    /// The header fields.
    package var fields: HTTPFields

    package init(method: String, target: String, minorVersion: Int = 1, fields: HTTPFields = HTTPFields()) {
        self.method = method
        self.target = target
        self.minorVersion = minorVersion
        self.fields = fields
    }

    /// Whether the connection stays open after the answer (RFC 9112, section 9.3).
    package var keepsAlive: Bool { fields.keepAlive(minorVersion: minorVersion) }

    /// Whether the client waits for status 100 before it sends the body (RFC 9110, section 10.1.1).
    package var expectsContinue: Bool {
        minorVersion >= 1 && fields.containsToken("100-continue", in: "Expect")
    }
}

extension HTTPRequestHead {
    /// Reads a whole head (RFC 9112, section 3).
    init(_ head: UnsafeRawBufferPointer, limits: HTTPLimits) throws(HTTPError) {
        var lines = HeadLines(head)
        // The scanner accepts no head with an empty first line.
        let line = lines.next() ?? UnsafeRawBufferPointer(start: nil, count: 0)
        let (method, target, minorVersion) = try HTTPRequestHead.parts(of: line)
        guard target.count <= limits.targetBytes else {
            throw .targetTooLong(bytes: target.count, limit: limits.targetBytes)
        }
        guard HTTPRequestHead.isTarget(target, of: method) else { throw .invalidTarget(target.excerpt) }
        self.init(
            method: String(decoding: method, as: UTF8.self),
            target: String(decoding: target, as: UTF8.self),
            minorVersion: minorVersion,
            fields: try HTTPFields(&lines, limit: limits.fields)
        )
        try checkHost()
        if target.first != UInt8(ascii: "/"), self.target != "*" { try adoptAbsoluteForm(target) }
        try checkExpectation()
    }

    private static func parts(
        of line: UnsafeRawBufferPointer
    ) throws(HTTPError) -> (method: UnsafeRawBufferPointer, target: UnsafeRawBufferPointer, minorVersion: Int) {
        guard let first = line.firstIndex(of: .space), let last = line.lastIndex(of: .space), first + 1 < last,
            let minorVersion = try HTTPVersion.minor(UnsafeRawBufferPointer(rebasing: line[(last + 1)...]))
        else { throw .invalidRequestLine(line.excerpt) }
        let method = UnsafeRawBufferPointer(rebasing: line[..<first])
        guard !method.isEmpty, method.allSatisfy(\.isTokenCharacter) else { throw .invalidMethod(method.excerpt) }
        return (method, UnsafeRawBufferPointer(rebasing: line[(first + 1)..<last]), minorVersion)
    }

    /// Whether the target has only characters of a URL without a fragment, or is the asterisk of OPTIONS.
    private static func isTarget(_ target: UnsafeRawBufferPointer, of method: UnsafeRawBufferPointer) -> Bool {
        if target.elementsEqual("*".utf8) { return method.elementsEqual("OPTIONS".utf8) }
        return target.allSatisfy { $0.isVisible && $0 != UInt8(ascii: "#") }
    }

    /// Splits a URL into the target and the Host field, which it overrides (RFC 9112, section 3.2.2). Whoever checks the
    /// host then has only one to look at.
    private mutating func adoptAbsoluteForm(_ url: UnsafeRawBufferPointer) throws(HTTPError) {
        let scheme = ["http://".utf8, "https://".utf8].first { url.prefix($0.count).equalsIgnoringASCIICase($0) }
        guard let scheme else { throw .invalidTarget(url.excerpt) }
        let host = url.dropFirst(scheme.count).prefix { $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "?") }
        guard !host.isEmpty, host.first != .colon, host.allSatisfy(\.isHostCharacter) else {
            throw .invalidTarget(url.excerpt)
        }
        fields.set("Host", String(decoding: host, as: UTF8.self))
        let rest = String(decoding: url[host.endIndex...], as: UTF8.self)
        target = rest.hasPrefix("/") ? rest : "/" + rest
    }

    /// RFC 9112, section 3.2: exactly one in HTTP/1.1, at most one in HTTP/1.0.
    private func checkHost() throws(HTTPError) {
        let hosts = fields.values("Host")
        guard hosts.count <= 1 else { throw .repeatedHost(hosts.joined(separator: ", ")) }
        guard let host = hosts.first else {
            if minorVersion >= 1 { throw .missingHost }
            return
        }
        guard host.utf8.allSatisfy(\.isHostCharacter) else { throw .invalidHost(host) }
    }

    /// RFC 9110, section 10.1.1.
    private func checkExpectation() throws(HTTPError) {
        guard minorVersion >= 1 else { return }
        for value in fields.values("Expect") where !value.equalsIgnoringASCIICase("100-continue") {
            throw .unsupportedExpectation(value)
        }
    }
}

extension HTTPRequestHead {
    /// Appends the head, the empty line included, to `output`.
    ///
    /// Traps if a part has characters that would change the message, such as a line break in a field value.
    package func serialize(into output: inout [UInt8]) {
        precondition(!method.isEmpty && method.utf8.allSatisfy(\.isTokenCharacter), "a method is a token")
        precondition(!target.isEmpty && target.utf8.allSatisfy(\.isVisible), "a target is visible ASCII")
        output.append(contentsOf: method.utf8)
        output.append(.space)
        output.append(contentsOf: target.utf8)
        output.append(contentsOf: minorVersion == 0 ? " HTTP/1.0\r\n".utf8 : " HTTP/1.1\r\n".utf8)
        fields.serialize(into: &output)
    }
}

/// The parts of a target in origin form (RFC 9112, section 3.2.1). Dot segments are not resolved.
extension HTTPRequestHead {
    /// The path with its percent-encoding decoded; nil if that is invalid or the result is not UTF-8.
    package var path: String? {
        PercentEncoding.decode(target.utf8.prefix { $0 != UInt8(ascii: "?") }, plusIsSpace: false)
    }

    /// The names and values of the query in order, decoded like HTML forms. A part without `=` has an empty value.
    ///
    /// Nil if the percent-encoding is invalid or the result is not UTF-8.
    package var queryItems: [(name: String, value: String)]? {
        guard let mark = target.utf8.firstIndex(of: UInt8(ascii: "?")) else { return [] }
        var items: [(name: String, value: String)] = []
        for part in target.utf8[mark...].dropFirst().split(separator: UInt8(ascii: "&")) {
            let name = part.prefix { $0 != UInt8(ascii: "=") }
            guard let decodedName = PercentEncoding.decode(name, plusIsSpace: true),
                let value = PercentEncoding.decode(part.dropFirst(name.count + 1), plusIsSpace: true)
            else { return nil }
            items.append((decodedName, value))
        }
        return items
    }

    /// Returns the first value of the query with this name; nil if there is none or the query is invalid.
    package func query(_ name: String) -> String? {
        queryItems?.first { $0.name == name }?.value
    }
}

/// Percent-encoding (RFC 3986, section 2.1).
enum PercentEncoding {
    /// Decodes a text; nil if a percent sign lacks its two digits or the bytes are not UTF-8.
    static func decode(_ text: Substring.UTF8View, plusIsSpace: Bool) -> String? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var rest = text
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%") {
                guard let high = rest.popFirst()?.hexadecimalValue, let low = rest.popFirst()?.hexadecimalValue else {
                    return nil
                }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? .space : byte)
            }
        }
        return String(validating: bytes, as: UTF8.self)
    }
}

/// The version in a start line (RFC 9112, section 2.3).
enum HTTPVersion {
    /// Returns the minor version of `HTTP/1.0` or `HTTP/1.1`; nil if the text is not a version.
    ///
    /// Throws for other versions of HTTP.
    static func minor(_ text: UnsafeRawBufferPointer) throws(HTTPError) -> Int? {
        guard text.count == 8, text.starts(with: "HTTP/".utf8), text[5].isDigit, text[6] == UInt8(ascii: "."),
            text[7].isDigit
        else { return nil }
        guard text[5] == UInt8(ascii: "1"), text[7] <= UInt8(ascii: "1") else {
            throw .unsupportedVersion(text.excerpt)
        }
        return Int(text[7] - UInt8(ascii: "0"))
    }
}
