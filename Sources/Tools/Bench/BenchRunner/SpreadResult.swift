import Basics
import BenchLoad
import CommandKit
import ControlAPI
import JSON

/// What a run of `bench broadcast` has found, whether it has read the nodes or has listened to them as a peer.
struct SpreadResult {
    private static let marks = [(50, "half", "half"), (90, "90 %", "ninety"), (100, "all", "all")]

    let curve: SpreadCurve
    let nodes: Int
    let values: Int
    let valueBytes: Int
    /// The pairs of a value and a node that should get it, and those of them in which it has not by the timeout.
    let pairs: (all: Int, missed: Int)
    let timeout: Duration
    /// How often a value has reached another node than the one that it was written to; nil if that is not known.
    let deliveries: Int?
    var label = ""
    var network: String?
    var bytesSent: Int?
    /// Nil if the nodes were not read.
    var resolution: LatencyQuantiles?
    var churn: (replaced: Int, sharePerMinute: Double)?
    /// How many values were looked up at the end, and found.
    var lookups: (all: Int, found: Int)?
    /// Reasons to doubt the figures, and remarks on the method; whole sentences.
    var warnings: [String] = []
    var notes: [String] = []
    /// The lines above the figures, and the members of `--json` beside them.
    var head: [String] = []
    var document: JSONValue = [:]
    /// How the command ends after it has printed the figures.
    var failure: Failure?

    private var neverShare: Double { Double(pairs.missed) / Double(max(1, pairs.all)) }
    private var foundShare: Double? { lookups.map { Double($0.found) / Double($0.all) } }

    private var bytesPerByte: Double? {
        guard let bytesSent, let deliveries, bytesSent > 0, deliveries > 0 else { return nil }
        return Double(bytesSent) / Double(deliveries * valueBytes)
    }

    static func percent(_ share: Double) -> String { ReadableText.decimal(share * 100, places: 1) + " %" }

    func lines(_ style: Style) -> [String] {
        var table = Table([("NODES REACHED", .left), ("MEDIAN VALUE", .right), ("SLOWEST", .right)])
        for (percent, name, _) in Self.marks {
            let times = [0.5, 1].map { curve.seconds(toPercent: percent, quantile: $0) }
            let texts = times.map { $0.map { ReadableText.span(.seconds($0)) } ?? "not seen" }
            table.append(([name] + texts).map { Table.Cell($0) })
        }
        let remarks = notes + warnings.map { style(.bad, $0) }
        return [head, table.lines(style), figures, remarks].filter { !$0.isEmpty }.joined(separator: [""]).map(\.self)
    }

    private var figures: [String] {
        var lines = [
            "never arrived: \(Self.percent(neverShare)) (\(pairs.missed) of \(pairs.all) expected deliveries, "
                + "after waiting up to \(timeout.brief))",
            "bytes sent for each byte delivered: "
                + (bytesPerByte.map { ReadableText.decimal($0, places: 1) } ?? "not known"),
        ]
        if let resolution {
            let spans = [0.5, 1].map { ReadableText.span(resolution.quantile($0)) }
            lines.append(
                "resolution: a value is noticed only at the next read, so a measured time may be too long, "
                    + "typically by up to \(spans[0]), and by \(spans[1]) at worst"
            )
        }
        if let churn {
            lines.append(
                "churn: \(Self.percent(churn.sharePerMinute)) a minute (\(ReadableText.count(churn.replaced, "node")) replaced)"
            )
        }
        if let lookups, let foundShare {
            lines.append(
                "still found at the end: \(Self.percent(foundShare)) (\(lookups.found) of \(ReadableText.count(lookups.all, "value")))"
            )
        }
        return lines
    }

    /// The run as its page keeps it, and as the member `spread` of `--json`.
    func json(time: String) -> JSONValue {
        func number(_ value: Double?) -> JSONValue { value.map { .decimal(($0 * 1e6).rounded() / 1e6) } ?? .null }
        var members: JSONObject = [
            "label": .string(label), "time": .string(time), "network": .optional(network, JSONValue.string),
            "nodes": .integer(nodes), "values": .integer(values), "value_bytes": .integer(valueBytes),
            "never_share": number(neverShare), "timeout_seconds": number(timeout.seconds),
            "bytes_per_byte": number(bytesPerByte), "resolution_seconds": number(resolution?.quantile(0.5).seconds),
            "churn_per_minute": number(churn?.sharePerMinute), "found_share": number(foundShare),
            "warnings": .strings(warnings), "notes": .strings(notes),
        ]
        for (percent, _, key) in Self.marks { members["\(key)_seconds"] = number(curve.seconds(toPercent: percent)) }
        members["curve"] = .array(curve.points.map { .array([number($0.seconds), number(Double($0.percent) / 100)]) })
        return .object(members)
    }
}
