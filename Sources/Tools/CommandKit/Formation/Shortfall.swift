import Basics
import ControlAPI
import Supervision

/// What keeps a mesh from being formed or converged: nodes that are not ready, missing links, differing pools.
package struct Shortfall {
    private static let maxLines = 10
    private static let adviceOnNoPort: Sentence =
        "If a program listens on no port, give it `health: {check: none}` in cluster.yaml"

    private let status: ClusterStatus

    package init(_ status: ClusterStatus) {
        self.status = status
    }

    /// Whether every node that should run is ready or has failed, and the ready ones are linked.
    package var isFormed: Bool { status.mesh.isFormed && !isStarting && status.mesh.crashLoops.isEmpty }

    /// The same, without the links that faults cut.
    package var isAsFormedAsCanBe: Bool { status.mesh.isAsFormedAsCanBe && !isStarting }

    /// Whether the mesh has formed and all nodes hold the same transactions.
    package var isConverged: Bool { isFormed && status.mesh.isConverged == true }

    /// Whether every node that should run is ready and stays so, but makes no links.
    package var isLinkless: Bool { status.progress.isLinkless && !isStarting && status.mesh.crashLoops.isEmpty }

    /// Whether a node is about to get ready. Nodes that were stopped or have failed do not count.
    private var isStarting: Bool { !status.progress.isSettled(failed: status.nodes.count { $0.state == .failed }) }

    private var readyNodes: [NodeStatus] { status.readyMembers }

    /// Without a health check, such nodes count as ready between their crashes.
    private var crashedWithoutLinks: [NodeStatus] {
        readyNodes.filter { $0.role != nil && $0.lastExit?.explanation != nil && ($0.peers ?? []).isEmpty }
    }

    /// Returns a line for each thing that is missing, after those for the faults.
    package func lines(includingPools: Bool) -> [Sentence] {
        var lines = status.nodes.filter { $0.state != .ready && !$0.isDone }.map(\.stateText)
        for node in crashedWithoutLinks {
            lines.append("\(node: node.name) has crashed: \(node.lastExit?.explanation?.summary ?? "see its log")")
        }
        lines += status.mesh.degree == nil && !status.mesh.isSparse ? missingLinks : separateParts
        if let hook = status.mesh.hook { lines.append("the hook `\(hook)` is still running") }
        let handovers = status.otherPools.filter { $0.place == .handover }.map(\.note)
        if includingPools, lines.isEmpty { lines += handovers.isEmpty ? poolDifferences : handovers }
        lines = status.faultLines.map { Sentence($0) } + lines
        if lines.count > Self.maxLines { lines[Self.maxLines...] = ["and \(lines.count - Self.maxLines) more"] }
        return lines
    }

    /// The failure of a command that has waited for the mesh in vain.
    ///
    /// - Parameter event: what the mesh had to recover from, if anything.
    package func timeout(after event: Sentence? = nil, includingPools: Bool = false) -> Failure {
        let goal = includingPools ? "converged" : "formed"
        let occasion: Sentence = event.map { " after \($0)" } ?? ""
        let details: [Sentence] = (lines(includingPools: includingPools) + status.notes).distinct.map { "\n  \($0)" }
        return Failure(
            .timedOut,
            "timed out: the mesh has not \(goal)\(occasion); \(summary)\(details.joined(separator: ""))",
            advice: "Check it with: supervisor status\n" + advice(includingPools: includingPools)
        )
    }

    /// What the mesh lacks first. Links are expected only between ready nodes, so their count can be complete too early.
    private var summary: String {
        let progress = status.progress
        let loops = status.mesh.crashLoops.count
        if loops > 0 { return "\(ReadableText.count(loops, "node")) \(loops == 1 ? "keeps" : "keep") crashing" }
        let links = "\(status.mesh.links) of \(ReadableText.count(status.mesh.linksExpected, "link")) connected"
        if status.mesh.links < status.mesh.linksExpected { return links }
        if progress.ready < progress.nodes || progress.ready == 0 {
            return "\(progress.ready) of \(ReadableText.count(status.nodes.count { !$0.isDone }, "node")) ready"
        }
        if status.mesh.hook != nil { return "a hook is still running" }
        return status.mesh.isFormed ? links : "no node can connect to any other"
    }

    private func advice(includingPools: Bool) -> Sentence {
        if status.faultCount > 0 { return "Clear the faults with: supervisor heal" }
        if let failed = status.nodes.first(where: { $0.state == .failed }) {
            return "Find out why \(node: failed.name) failed with: supervisor logs \(node: failed.name)"
        }
        let restarting = status.nodes.filter {
            $0.role != nil && $0.state != .ready && $0.state.isMeantToRun && $0.lastExit?.explanation != nil
        }
        let looping = status.nodes.filter { status.mesh.crashLoops[$0.name] != nil }
        if let crashed = (looping + restarting + crashedWithoutLinks).first {
            return "To find out why \(node: crashed.name) has crashed, type: supervisor logs \(node: crashed.name)"
        }
        let explained = status.nodes.filter { $0.reason != nil && !$0.isSlowToStart && $0.waitsFor.isEmpty }
        if status.mesh.hook == nil, let waiting = explained.first(where: { $0.state != .ready }) {
            if waiting.pid != nil, waiting.peers?.isEmpty == false, (waiting.listens ?? []).isEmpty {
                return "\(Self.adviceOnNoPort), then type: supervisor up --update"
            }
            return Advice.restart([waiting], updating: true).offered("Fix this, then type")
                + (waiting.host == "localhost" && waiting.listens?.contains { $0.port == waiting.port } != true
                    ? "\nThe port that a node has to listen on is in the environment variable PORT" : "")
        }
        let mayLinkOnDemand = !isStarting && !status.mesh.isFormed && readyNodes.contains { $0.transactions == nil }
        let mayLackPort = status.servers.contains {
            $0.state == .starting && $0.pid != nil && ($0.listens ?? []).isEmpty
        }
        return "Wait longer with: supervisor wait \(includingPools ? "--converged " : "")--timeout 2m"
            + (mayLackPort ? "\n\(Self.adviceOnNoPort)" : "")
            + (mayLinkOnDemand
                ? "\nIf your nodes connect only on demand, add `mesh: {links: none}` to cluster.yaml" : "")
    }

    /// The failure of `wait` for nodes that have failed, and so will not get ready by themselves; nil if none has.
    package var failedNodes: Failure? {
        let failed = status.nodes.filter { $0.state == .failed }
        guard let first = failed.first else { return nil }
        var lines = failed.prefix(Self.maxLines).map(\.failureText)
        if failed.count > lines.count { lines.append("and \(failed.count - lines.count) more") }
        return Failure(
            // Use the exit code of a timeout even if the command can tell sooner, because scripts recognise a mesh that
            // does not form by it.
            status.mesh.isFormed ? .failed : .timedOut,
            lines.joined(separator: "\n"),
            advice: "Find out why with: supervisor logs \(node: first.name)\n"
                + Advice.start([first]).instruction("Start it again")
                + Advice.remove([first]).offered("\nOr remove it")
        )
    }

    /// The failure of `wait --converged` for programs whose pools are unknown.
    package var unknownPools: Failure {
        let unknown = readyNodes.filter { $0.transactions == nil }
        let empty = unknown.filter(\.hasStoredNothing).map(\.name)
        let others = unknown.filter { !$0.hasStoredNothing }.map(\.name)
        let labels = NodeLabels(status)
        var reasons: [String] = []
        if !empty.isEmpty {
            reasons.append(
                "\(labels.list(empty)) received a transaction, but did not store it; "
                    + "transactions.json is still an empty list"
            )
        }
        if !others.isEmpty {
            let keep = others.count == 1 ? "keeps" : "keep"
            reasons.append("\(labels.list(others)) \(keep) no JSON array of transactions in transactions.json")
        }
        return Failure(
            .failed,
            "cannot tell whether the mesh has converged: " + Sentence(reasons.joined(separator: "; ")),
            advice: status.mesh.links == 0
                ? Self.waitForNodes : "To wait only until the nodes are connected, type: supervisor wait --formed"
        )
    }

    /// The failure of `wait` for nodes that would need links, and make none.
    package var noLinks: Failure {
        Failure(.failed, "\(status.progress.readyText), \(status.progress.linksText)", advice: Self.waitForNodes)
    }

    private static let waitForNodes: Sentence =
        "To wait only until the nodes are ready, type: supervisor wait --node all"

    /// In a partial mesh, the parts that are not linked with each other.
    private var separateParts: [Sentence] {
        let parts = status.linkedParts
        guard parts.count > 1 else { return [] }
        return parts.map { part in
            part.count == 1
                ? "\(node: part[0]) has no links"
                : "\(node: part[0]) and \(ReadableText.count(part.count - 1, "other node")) are linked with each other, "
                    + "but not with the rest"
        }
    }

    /// In a full mesh, the pairs of ready nodes without a link, except those that faults keep apart.
    private var missingLinks: [Sentence] {
        let ready = readyNodes
        return ready.indices.flatMap { index in
            ready[(index + 1)...].compactMap { other in
                let node = ready[index]
                guard Self.canBeLinked(node, other), let peers = node.peers else { return nil }
                if status.mesh.faults.isCut(node.name, other.name) { return nil }
                return peers.contains(other.name.text)
                    ? nil : "\(node: node.name) is not connected to \(node: other.name)"
            }
        }
    }

    /// A node that cannot be dialled must dial the other one, which it does only over WebSocket.
    private static func canBeLinked(_ one: NodeStatus, _ other: NodeStatus) -> Bool {
        one.canBeDialled && other.canBeDialled || one.canBeDialled && one.speaksWebSocket
            || other.canBeDialled && other.speaksWebSocket
    }

    private var poolDifferences: [Sentence] {
        let groups = status.mesh.faults.partition
        if !groups.isEmpty { return groupDifferences(groups) }
        let silent = readyNodes.filter { $0.transactions == nil }
        guard silent.isEmpty else {
            return silent.map { "\(node: $0.name) did not answer when asked for its transactions" }
        }
        let counts = status.nodes.compactMap(\.transactions)
        guard status.mesh.isConverged == false, let most = counts.max() else { return [] }
        let behind = status.nodes.filter { ($0.transactions ?? most) < most }
        guard !behind.isEmpty else { return ["all nodes hold \(most) transactions, but not the same ones"] }
        return behind.map {
            "\(node: $0.name) has \($0.transactions ?? 0) of \(ReadableText.count(most, "transaction"))"
        }
    }

    /// Returns a line for each group of a partition: how many transactions its nodes hold, compared with the fullest node of all.
    private func groupDifferences(_ groups: [[NodeName]]) -> [Sentence] {
        let named = Set(groups.joined())
        let others = status.nodes.map(\.name).filter { !named.contains($0) }
        let most = status.nodes.compactMap(\.transactions).max() ?? 0
        return (groups + [others]).compactMap { group in
            let texts: [Sentence] = status.nodes.filter { group.contains($0.name) }.compactMap { node in
                node.transactions.map { count in
                    "\(node: node.name) has \(ReadableText.count(count, "transaction"))"
                        + (count < most ? ", \(most - count) fewer than the node with the most" : "")
                }
            }
            return texts.isEmpty ? nil : texts.joined(separator: "; ")
        }
    }
}

extension NodeStatus {
    /// `node-2 is starting: listens on 8099, not on its PORT 4002`.
    package var stateText: Sentence {
        // A node that keeps crashing alternates between these states.
        let exit = state == .backoff || state == .starting && restarts > 0 ? lastExit : nil
        let crash = exit.flatMap { exit -> Sentence? in
            if let summary = exit.explanation?.summary {
                return "\(exit.cause.text): \(summary.transformed(by: ReadableText.harmless))"
            }
            // Do not quote the log after SIGKILL, about which it says nothing.
            if exit.cause == .signal(Signal.kill.name) { return nil }
            return ErrorLine.telling(in: linesOfLastRun(in: "\(directory)/node.log")).map {
                "\(exit.cause.text): \($0)"
            }
        }
        let hasWordOfJob = stateWord != state.rawValue
        let predicate = hasWordOfJob ? "is \(stateWord)" : state.predicate
        if let details = reason ?? crash { return "\(node: name) \(predicate): \(details)" }
        if let exit, state == .backoff { return "\(node: name) \(predicate) (last exit: \(exit.cause.text))" }
        return "\(node: name) \(predicate)"
    }
}
