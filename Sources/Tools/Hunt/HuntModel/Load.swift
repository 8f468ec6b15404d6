/// Decides whether an overloaded machine may have caused a breach, for the hunt and for `maelstrom test`.
package struct Load: Sendable {
    private let readings: [Bool]

    /// - Parameters:
    ///   - isMachineBusy: nil under a CPU quota or an affinity mask, where the machine's idle time says nothing.
    ///   - areNodesWorking: whether the nodes run or wait for a processor; nil if that was not measured. Other programs
    ///     may keep the machine busy, which does not excuse idle nodes.
    package init(isMachineBusy: Bool?, areNodesWorking: Bool? = nil) {
        readings = [isMachineBusy, areNodesWorking].compactMap(\.self)
    }

    package var isHigh: Bool { !readings.isEmpty && !readings.contains(false) }

    /// Returns a warning if the breach rests on timeouts, and the load was high or is unknown.
    package func caveat(on breach: Breach) -> String? {
        if mayExplain(breach) { return "all processors were busy when the requests timed out" }
        guard readings.isEmpty, breach.restsOnTimeout else { return nil }
        return "the hunt could not measure whether the processors were busy when the requests timed out"
    }

    /// - Parameter hasBacklog: whether the nodes are known to have requests or messages left to handle.
    package func mayExplain(_ breach: Breach, hasBacklog: Bool = false) -> Bool {
        isHigh && breach.property != .safety && (breach.restsOnTimeout || hasBacklog)
    }
}
