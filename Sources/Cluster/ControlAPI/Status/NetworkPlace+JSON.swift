import Supervision

extension NetworkPlace: APIDocument {
    package static var blank: Self { NetworkPlace() }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("public", &isPublic, .flag)
        fields.optional("nat", &nat, .word())
        fields.required("nat_timeout_seconds", &natTimeout, .duration(.seconds))
        fields.optional("region", &region, .word())
        fields.optional("uplink_bytes_per_second", &uplinkBytesPerSecond, .count(in: Self.rates))
        fields.optional("downlink_bytes_per_second", &downlinkBytesPerSecond, .count(in: Self.rates))
        fields.required("jitter_seconds", &jitter, .duration(.seconds))
    }
}
