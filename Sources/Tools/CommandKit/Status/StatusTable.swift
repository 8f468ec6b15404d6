import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// The cluster's status for people.
package struct StatusTable {
    let status: ClusterStatus
    let style: Style
    /// The most characters in a line; nil for no limit.
    let width: Int?
    /// The wanted number of lines; nil for no limit. If it is too small for all nodes, those in trouble are shown first.
    package var lineLimit: Int?
    /// Whether each named port has a column, and every listener is shown.
    package var showsNamedPorts = false
    /// Whether to say how a debugger gets at the nodes that the signal guard traces.
    package var showsGuards = false
    /// Whether the line about the mesh follows the table.
    var showsSummary = true
    /// The nodes whose last exit needs no explanation below the table.
    package var explainedElsewhere: Set<NodeName> = []
    /// The nodes to list. The line about the mesh counts all.
    package var selection = NodeSelection.all

    private var nodes: [NodeStatus] { status.nodes.filter { selection.contains($0.name) } }

    /// The table of nodes, a line about the mesh, and its faults.
    package var text: String {
        guard !nodes.isEmpty else { return summary }
        let labels = NodeLabels(status)
        let notesOfDaemon = status.notes.map { $0.text(with: labels) }
        let noteOnIdleNodes = status.noteOnIdleNodes(labels, includingWholeRoles: selection != .all)
        let notes = (notesOfDaemon + [noteOnIdleNodes].compactMap(\.self)).flatMap(wrapped)
        let hints = (showsGuards ? noteOnGuards(labels) : nil).map(wrapped) ?? []
        var end = (showsSummary ? [summary] : []) + faults + notes.map { style(.caution, $0) }
        end += explanations + hints.map { style(.faint, $0) }
        // Two lines are for the headings and the blank line below the nodes.
        let shown = shownNodes(inLines: lineLimit.map { $0 - end.count - 2 })
        let names = Set(shown.map(\.name))
        let left = nodes.filter { !names.contains($0.name) }
        if shown.isEmpty { return ([Self.count(left, "node")] + end).joined(separator: "\n") }
        let rest = left.isEmpty ? [] : [style(.faint, Self.count(left, "more node"))]
        return (lines(of: shown) + rest + [""] + end).joined(separator: "\n")
    }

    private func noteOnGuards(_ labels: NodeLabels) -> String? {
        let guarded = nodes.filter { $0.guardedPID != nil }
        guard let first = guarded.first, let pid = first.guardedPID else { return nil }
        return
            "the supervisor is tracing \(labels.text(of: guarded.map(\.name))), as a debugger does "
            + "(the setting `signal_guard` controls this). A process can have only one tracer. "
            + "Start your own debugger as follows, and the supervisor stops tracing that process:\n"
            + "supervisor exec \(labels.label(of: first.name)) gdb -p \(pid)"
    }

    /// Wraps a note to the width of the terminal. Shell commands stay on one line, so that the user can copy them.
    private func wrapped(_ note: String) -> [String] {
        note.split(separator: "\n").flatMap {
            $0.hasPrefix("supervisor ") ? [String($0)] : ReadableText.lines(of: $0, width: width ?? 120)
        }
    }

    /// Returns the most urgent nodes that fit, by number.
    private func shownNodes(inLines limit: Int?) -> [NodeStatus] {
        guard let limit, limit < nodes.count else { return nodes }
        // The last line is for the number of the others.
        let urgent = nodes.sorted(on: { ($0.state.urgency, $0.name) }, by: <)
        return urgent.prefix(max(0, limit - 1)).sorted(on: \.name)
    }

    /// `26 more nodes: 25 ready, 1 stopped`
    private static func count(_ nodes: [NodeStatus], _ noun: String) -> String {
        let states = NodeState.allCases.compactMap { state in
            let count = nodes.count { $0.state == state }
            return count == 0 ? nil : "\(count) \(state.rawValue)"
        }
        return "\(ReadableText.count(nodes.count, noun)): \(states.joined(separator: ", "))"
    }

    private func lines(of nodes: [NodeStatus]) -> [String] {
        let names = showsNamedPorts ? Self.portNames(of: nodes) : []
        var table = Table(
            [
                ("NODE", .left), ("NAME", .left), ("ROLE", .left), ("ID", .left), ("STATE", .left), ("PID", .right),
                ("HOST", .left),
                ("PORT", .right),
            ]
                + names.map { ($0.uppercased(), .right) } + Self.networkColumns + [
                    ("LISTENS", .left), ("PUBLISHED", .left), ("PEERS", .right), ("TRANSACTIONS", .right),
                    ("RESTARTS", .right),
                    ("UPTIME", .right), ("MEMORY", .right), ("REMARKS", .left),
                ]
        )
        // The table leaves out a column without any text.
        let showsSockets = showsNamedPorts || nodes.contains(where: \.hasUndeclaredSockets)
        let ids = ShortIDs(status.nodes.compactMap(\.printedID))
        let labels = NodeLabels(status)
        let showsRoles = nodes.contains { $0.label?.hasPrefix($0.role ?? "") != true }
        for node in nodes {
            table.append(row(of: node, ids, labels, ports: names, showsSockets: showsSockets, showsRoles: showsRoles))
        }
        let dispensable =
            ["MEMORY", "UPTIME", "PID", "PORT", "DOWNLINK", "UPLINK", "TRANSACTIONS"]
            + (showsNamedPorts ? [] : ["LISTENS"])
        return table.lines(style, width: width, dispensable: dispensable + ["GATEWAY", "REGION"])
    }

    /// Returns each name once. Nodes of different roles may have different ones.
    private static func portNames(of nodes: [NodeStatus]) -> [String] {
        return nodes.flatMap { $0.ports.sorted(on: \.value).map(\.key) }.distinct
    }

    private func row(
        of node: NodeStatus,
        _ ids: ShortIDs,
        _ labels: NodeLabels,
        ports: [String],
        showsSockets: Bool,
        showsRoles: Bool
    ) -> [Table.Cell] {
        [
            Table.Cell(node.name.text, node.label == nil ? .strong : .faint),
            Table.Cell(node.label ?? "", .strong),
            Table.Cell(showsRoles ? node.role ?? "" : ""),
            Table.Cell(node.printedID.map(ids.short) ?? node.protocolID ?? ""),
            Table.Cell(node.stateWord, node.isDone ? .good : node.state.tone),
            Table.Cell(node.pid.map(String.init) ?? "-"),
            Table.Cell(node.host == "localhost" ? "" : node.host),
            Table.Cell(node.isJob ? "-" : String(node.port)),
        ] + ports.map { Table.Cell(node.ports[$0].map(String.init) ?? "-") } + Self.networkCells(of: node) + [
            Table.Cell(showsSockets ? node.socketsText(isComplete: showsNamedPorts) : ""),
            Table.Cell(node.publishedText),
            Table.Cell(node.peers.map { String($0.count) } ?? "-"),
            Table.Cell(status.transactionsText(of: node)),
            Table.Cell(String(node.restarts), node.restarts > 0 ? .caution : nil),
            Table.Cell(node.uptimeSeconds.map(ReadableText.duration) ?? "-"),
            Table.Cell(node.memoryBytes.map(ReadableText.byteCount) ?? "-"),
            Table.Cell(ReadableText.harmless(Self.remarks(on: node).joined(separator: ", ").text(with: labels))),
        ]
    }

    /// The columns about a node's place in the network. Each is left out unless a node has that setting.
    package static var networkColumns: [(String, Table.Alignment)] {
        [("REGION", .left), ("UPLINK", .right), ("DOWNLINK", .right), ("NAT", .left), ("GATEWAY", .left)]
    }

    package static func networkCells(of node: NodeStatus) -> [Table.Cell] {
        [
            node.region?.rawValue, node.uplinkBytesPerSecond.map(RateFormat.text),
            node.downlinkBytesPerSecond.map(RateFormat.text), node.nat?.rawValue, node.gateway,
        ]
        .map { Table.Cell($0 ?? "") }
    }

    package static func remarks(on node: NodeStatus) -> [Sentence] {
        var remarks: [Sentence] = []
        if let count = node.transactions, let goal = node.catchingUpTo {
            remarks.append("catching up: \(count) of \(goal)")
        }
        if node.rejected > 0 { remarks.append("rejected \(node.rejected)") }
        if node.isClient { remarks.append("client") }
        if !node.isPublic { remarks.append("private") }
        if !node.speaksWebSocket { remarks.append("HTTP only") }
        if !node.outOfDate.isEmpty { remarks.append("out of date") }
        if node.isDone, node.isPending { remarks.append("skipped") }
        if !node.edited.isEmpty { remarks.append("edited") }
        if let reason = node.reason {
            remarks.append(reason)
        } else if let exit = node.lastExit, !node.isDone {
            remarks.append("last exit: \(exit.cause.text)" + (exit.hung == nil ? "" : " after a hang"))
        }
        if let seconds = node.nextRestartSeconds {
            remarks.append("next try in \(ReadableText.duration(seconds: seconds))")
        }
        return remarks
    }

    private var summary: String {
        guard let daemon = status.supervisor else { return "\(status.name): " + style(.bad, "no daemon answers") }
        return "\(status.name): \(mesh.text), daemon PID \(daemon.pid)"
    }

    /// A line for each fault, except a partition that is in the summary.
    private var faults: [String] {
        let hasSummaryOfMesh = showsSummary && status.supervisor != nil
        let isInSummary = hasSummaryOfMesh && mesh.includesState && !status.mesh.isFormed && status.partitionLine != nil
        let lines = status.faultLines.dropFirst(isInSummary ? 1 : 0)
        let shown = lines.prefix(lineLimit.map { min($0 / 4, Self.maxFaults) } ?? Self.maxFaults).map {
            "fault: " + style(.caution, $0)
        }
        return shown + (lines.count > shown.count ? ["and \(lines.count - shown.count) more faults"] : [])
    }

    private static let maxFaults = 20
    private static let maxExplanations = 3

    /// Why programs have ended, those in trouble first. The column of remarks is too narrow for it.
    private var explanations: [String] {
        let nodes = nodes.filter { !explainedElsewhere.contains($0.name) }
            .sorted(on: { ($0.state.urgency, $0.name) }, by: <)
        var seen: Set<Sentence> = []
        let distinct = nodes.compactMap(\.lastExit?.explanation).filter { seen.insert($0.summary).inserted }
        return distinct.prefix(min((lineLimit ?? .max) / 8, Self.maxExplanations)).flatMap { explanation in
            let names = nodes.filter { $0.lastExit?.explanation?.summary == explanation.summary }.map {
                $0.label ?? $0.name.text
            }
            return [style(.caution, "last exit of \(ReadableText.few(names)):")] + explanation.lines.map { "    \($0)" }
        }
    }

    /// The summary of the mesh. It either includes the ``state``, or counts the ready nodes instead.
    private var mesh: (text: String, includesState: Bool) {
        let progress = status.progress
        if !status.mesh.crashLoops.isEmpty { return ("\(state), \(progress.linksText)", true) }
        // The mesh consists of the ready nodes, so it can be formed while others keep crashing.
        if status.mesh.isFormed, progress.ready < progress.nodes, !status.hasPools {
            let ready = style(.caution, "\(progress.ready) of \(progress.nodes) nodes ready")
            return ("\(ready), \(progress.linksText)", false)
        }
        let hasOnlyClients = status.mesh.isFormed && status.mesh.clients > 0 && progress.readyMembers == 0
        if progress.ready == 1 || hasOnlyClients { return (style(.good, progress.readyText), false) }
        let isUnknown =
            status.mesh.isConverged == nil || progress.isLinkless && status.hasUnknownPools
        let pools = status.hasPools && isUnknown ? ", pools unknown" : ""
        if progress.isLinkless || status.mesh.isFormed && status.mesh.idle > 0 {
            return (style(.good, progress.readyText) + ", \(progress.linksText)" + pools, false)
        }
        return (state + pools + ", \(progress.linksText)", true)
    }

    private var state: String {
        guard status.mesh.isFormed else {
            return style(.caution, status.partitionLine ?? "not formed")
        }
        let formed = status.mesh.isSparse ? "connected" : "formed"
        return switch status.hasPools ? status.mesh.isConverged : nil {
        case true: style(.good, "\(formed) and converged")
        case false: style(.good, formed) + ", not converged"
        case nil: style(.good, formed)
        }
    }
}

extension StatusTable {
    package init(_ status: ClusterStatus, _ console: Console) {
        self.init(status: status, style: console.style, width: console.width)
    }
}

extension ClusterStatus {
    /// Returns a node's cell in the column TRANSACTIONS; empty without pools, so that the table leaves the column out.
    package func transactionsText(of node: NodeStatus) -> String {
        hasPools ? node.transactions.map(String.init) ?? "-" : ""
    }

    /// Names the nodes that are still fetching the transactions of their peers; nil if there are none.
    ///
    /// - Parameter minMissing: if fewer transactions are missing, there is no note.
    func noteOnCatchingUp(_ labels: NodeLabels, minMissing: Int = 0) -> String? {
        let behind = nodes.filter { $0.catchingUpTo != nil }
        guard let count = behind.compactMap(\.transactions).min(), let goal = behind.compactMap(\.catchingUpTo).max(),
            minMissing == 0 || goal - count >= minMissing
        else { return nil }
        let state = behind.count == 1 ? "is still catching up, and has" : "are still catching up, and the slowest has"
        return
            "\(labels.few(behind.map(\.name))) \(state) \(count) of \(ReadableText.count(goal, "transaction"))\n"
            + "Wait for the rest with: supervisor wait --converged"
    }

    /// Names the ready nodes that a formed mesh does without, and the links that they have lost; nil if there are none.
    ///
    /// - Parameter includingWholeRoles: whether to name the nodes of a role in which no node is linked. That is normal
    ///   for a server that connects only on demand.
    package func noteOnIdleNodes(_ labels: NodeLabels, includingWholeRoles: Bool = true) -> String? {
        guard mesh.isFormed, mesh.faults.isEmpty else { return nil }
        var sentences: [String] = []
        if mesh.idle > 0, mesh.links > 0 {
            let largest = linkedParts.max { $0.count < $1.count } ?? []
            let linkedRoles = Set(nodes.filter { largest.contains($0.name) }.map(\.role))
            let unlinked = nodes.filter { $0.state == .ready && !largest.contains($0.name) }
            let idle = unlinked.filter { includingWholeRoles || linkedRoles.contains($0.role) }.map(\.name)
            let have = idle.count == 1 ? "has" : "have"
            if !idle.isEmpty {
                sentences.append("\(labels.few(idle)) \(have) no link with the other nodes at the moment")
            }
        }
        if !mesh.lostLinks.isEmpty {
            let pairs = mesh.lostLinks.map { "\(labels.label(of: $0.first)) – \(labels.label(of: $0.second))" }
            let links = ReadableText.few(pairs)
            let subject = mesh.lostLinks.count == 1 ? "the link \(links) was" : "the links \(links) were"
            sentences.append("\(subject) lost, and the nodes have not connected again")
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: "; ")
    }

    /// The ready nodes, in groups that are not linked with each other.
    var linkedParts: [[NodeName]] {
        var rest = readyMembers.map(\.name)
        var parts: [[NodeName]] = []
        while let first = rest.first {
            let part = readyNodes(reachableFrom: first, unknownPeers: [])
            parts.append(rest.filter(part.contains))
            rest.removeAll(where: part.contains)
        }
        return parts
    }

    /// The number of links that the column of peers shows between ready nodes.
    var linksAmongPeers: Int {
        let ready = nodes.filter { $0.state == .ready }
        let names = Set(ready.map(\.name))
        return Set(
            ready.flatMap { node in
                (node.peers ?? []).compactMap(NodeName.init(text:)).filter(names.contains).map {
                    NodePair(node.name, $0)
                }
            }
        )
        .count
    }
}

extension NodeStatus {
    /// Nil for a node that has its name as its id, because only other roles have the hook `init`.
    fileprivate var printedID: String? { role != nil && id == name.text ? nil : id }
}

extension NodeState {
    /// Nodes with a lower value are shown first if there is no room for all.
    package var urgency: Int {
        switch self {
        case .failed: 0
        case .starting, .unready, .paused, .stopping, .backoff: 1
        case .created, .stopped, .ready: 2
        }
    }

    package var tone: Style.Tone {
        switch self {
        case .ready: .good
        case .starting, .unready, .paused, .stopping, .backoff: .caution
        case .failed: .bad
        case .created, .stopped: .faint
        }
    }
}

extension LastExit.Cause {
    /// `code 1`, `SIGKILL`.
    package var text: String {
        switch self {
        case .code(let code): "code \(code)"
        case .signal(let name): "SIG\(name)"
        case .unknown: "unknown"
        }
    }
}
