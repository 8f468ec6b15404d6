/// A socket on which a node listens, or takes datagrams.
package struct ListeningSocket: Equatable, Sendable {
    /// `tcp` or `udp`.
    package private(set) var transport: String
    /// Where other nodes find it: an address such as `127.0.0.1` or `[::1]`, or a wildcard.
    package private(set) var host: String
    package private(set) var port: Int
    /// Where programs outside the cluster find it, such as `127.77.4.1:61080`; nil if that is the same place.
    package private(set) var actual: String?

    package init(transport: String, host: String, port: Int, actual: String? = nil) {
        self.transport = transport
        self.host = host
        self.port = port
        self.actual = actual
    }
}

extension ListeningSocket: APIDocument {
    package static var blank: Self { ListeningSocket(transport: "", host: "", port: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("protocol", &transport, .text.described(as: JSONSchema.words(["tcp", "udp"])))
        fields.required("host", &host, .text)
        fields.required("port", &port, .port)
        fields.optional("actual", &actual, .text)
    }
}
