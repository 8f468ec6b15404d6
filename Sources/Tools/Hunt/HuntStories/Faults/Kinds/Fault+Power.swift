import ControlAPI

extension Fault.Kind {
    /// Kills nodes at once, and takes the unsynchronised data from their files. The amount is the share of an append that
    /// stays. Not a usual fault: most small programs have never promised to survive it.
    package static let power = Self(
        name: "power",
        noun: "power cut",
        isUsual: false,
        needs: [.trackedWrites],
        targets: .nodesOrAll,
        amount: Fault.Amount(unit: .percent, range: 1...99, option: "torn") { _, _ in [0, 0, 30, 80] },
        weight: { _ in 1 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .killed,
                evidence: .lostData,
                begin: { cut, _ in
                    let nodes = cut.nodes.map(String.init).joined(separator: ",")
                    let sectors: Bool? = cut.fault.tearsAtSectors ? true : nil
                    let parameters: APICall.Parameters = [
                        "nodes": nodes, "for": Fault.secondsDead, "torn": cut.fault.share, "sectors": sectors,
                        "pattern": cut.fault.sectorPattern?.text,
                    ]
                    return [APICall(.cutPower, parameters)]
                },
                end: { _, _ in [] }
            )
        ),
        beginning: { "the power of \($0.who) fails for \($0.length)" + ($0.moment.isEmpty ? "" : ",\($0.moment)") },
        ending: { "the power of \($0.names) is back" }
    )
}
