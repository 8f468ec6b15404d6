import JSON

/// A port of the machine's loopback, and the node's port to which it leads.
private struct PublishedPortEntry: APIDocument {
    var port = 0
    var target = 0

    static var blank: Self { PublishedPortEntry() }

    mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("port", &port, .count(in: 1...65_535))
        fields.required("to", &target, .count(in: 1...65_535))
    }
}

extension FieldFormat<[Int: Int]> {
    /// An array such as `[{"port": 8004, "to": 8000}]`, ordered by port.
    static let publishedPorts: Self = FieldFormat<[PublishedPortEntry]>.objects().converted(
        read: { entries in
            var ports: [Int: Int] = [:]
            for entry in entries { ports[entry.port] = entry.target }
            return ports
        },
        write: { ports in ports.sorted(by: <).map { PublishedPortEntry(port: $0.key, target: $0.value) } }
    )
}

extension JSONValue {
    /// Returns the member `published`.
    package static func publishedPorts(_ ports: [Int: Int]) -> JSONValue { FieldFormat.publishedPorts.write(ports) }
}

extension FieldReader {
    /// Reads the member `published`, which may be absent.
    package func publishedPorts() throws(DocumentError) -> [Int: Int] {
        has("published") ? try FieldFormat.publishedPorts.read(self, "published") : [:]
    }
}
