import JSON

/// A socket on which a node listens, or takes datagrams.
package struct ListeningSocket: Equatable, Sendable {
    /// `tcp` or `udp`.
    package let transport: String
    /// Where other nodes find it: an address such as `127.0.0.1` or `[::1]`, or a wildcard.
    package let host: String
    package let port: Int
    /// Where programs outside the cluster find it, such as `127.77.4.1:61080`; nil if that is the same place.
    package let actual: String?

    package init(transport: String, host: String, port: Int, actual: String? = nil) {
        self.transport = transport
        self.host = host
        self.port = port
        self.actual = actual
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        transport = try fields.string("protocol")
        host = try fields.string("host")
        port = try fields.integer("port", in: 0...65535)
        actual = try fields.optional("actual", fields.string)
    }

    var json: JSONValue {
        var document: JSONObject = ["protocol": .string(transport), "host": .string(host), "port": .integer(port)]
        document["actual"] = actual.map(JSONValue.string)
        return .object(document)
    }
}
