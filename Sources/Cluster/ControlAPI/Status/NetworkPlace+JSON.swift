import JSON
import Supervision

extension NetworkPlace {
    package init(_ fields: FieldReader) throws(DocumentError) {
        self.init()
        isPublic = try fields.bool("public")
        nat = try fields.optionalCase("nat")
        natTimeout = .seconds(try fields.double("nat_timeout_seconds"))
        region = try fields.optionalCase("region")
        uplinkBytesPerSecond = try fields.optionalInteger("uplink_bytes_per_second", in: Self.rates)
        downlinkBytesPerSecond = try fields.optionalInteger("downlink_bytes_per_second", in: Self.rates)
        jitter = .seconds(try fields.double("jitter_seconds"))
    }

    package var json: JSONValue {
        [
            "public": .bool(isPublic), "nat": .optional(nat?.rawValue, JSONValue.string),
            "nat_timeout_seconds": .seconds(natTimeout / .seconds(1)),
            "region": .optional(region?.rawValue, JSONValue.string),
            "uplink_bytes_per_second": .optional(uplinkBytesPerSecond, JSONValue.integer),
            "downlink_bytes_per_second": .optional(downlinkBytesPerSecond, JSONValue.integer),
            "jitter_seconds": .seconds(jitter / .seconds(1)),
        ]
    }
}

extension FieldReader {
    /// Returns the case that a member names; nil if the member is absent or null.
    func optionalCase<Case: CaseIterable & RawRepresentable<String>>(_ name: String) throws(DocumentError) -> Case? {
        guard let word = try optional(name, string) else { return nil }
        guard let found = Case(rawValue: word) else {
            throw bad(name, "one of \(Case.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        return found
    }
}
