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
                    let call = APICall(.cutPower) {
                        $0.nodeList = cut.nodes.map(\.text).joined(separator: ",")
                        $0.downtime = .seconds(Fault.secondsDead)
                        $0.tornShare = cut.fault.share
                        $0.isAtSectors = cut.fault.tearsAtSectors
                        $0.sectorPattern = cut.fault.sectorPattern
                    }
                    return [call]
                },
                end: { _, _ in [] }
            )
        ),
        beginning: { "the power of \($0.who) fails for \($0.length)" + ($0.moment.isEmpty ? "" : ",\($0.moment)") },
        ending: { "the power of \($0.names) is back" }
    )
}
