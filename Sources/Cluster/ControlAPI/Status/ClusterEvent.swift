import Basics
import Supervision

/// An event of the cluster: a line of `supervisor events --json`, and an event of `GET /v1/events`.
package struct ClusterEvent: Equatable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case nodeAdded = "node_added"
        case nodeRemoved = "node_removed"
        /// A node's state changed.
        case nodeState = "node_state"
        /// The progress of the mesh changed.
        case mesh
        /// Faults were set or healed.
        case faults
        case supervisor
        /// A line that a hook has written.
        case hook
        case hookFailed = "hook_failed"
        /// A problem that the user should know about.
        case warning
        /// `send` has written a value, or has found it on further nodes.
        case value
    }

    /// Tells events of the same kind apart, where a command reacts to one of them.
    package enum Code: String, CaseIterable, Sendable {
        /// The cluster has begun to shut down.
        case goingDown = "going_down"
        /// The daemon will not restart the node.
        case gaveUp = "gave_up"
        /// The node is being removed, because somebody has deleted its folder.
        case folderDeleted = "folder_deleted"
    }

    /// The number of the event, for `Last-Event-ID` and `--since`.
    package var cursor: Int
    /// RFC 3339.
    package var time: String
    package var kind: Kind
    /// Nil for most events.
    package var code: Code?
    /// The node concerned.
    package var node: NodeName?
    package var message: Sentence
    package var state: NodeState?
    /// Whether the node is a job that has succeeded.
    package var isDone = false
    /// Only with ``Kind/mesh``.
    package var mesh: MeshProgress?
    /// The groups of the partition that now holds, empty without one. Only with ``Kind/faults``.
    package var partition: [[NodeName]]?
    /// Why the node's process has exited although nobody asked it to: the program's own reason, or else its exit status.
    /// Exactly one event has it for each such exit.
    package var crash: Sentence?
    /// How the node's process has exited, if nobody had asked it to stop.
    package var exit: Exit?
    /// How the node has broken the protocol that cluster.yaml names, and what to do. Only with ``Kind/warning``.
    package var mistake: Mistake?
    /// Only with ``Kind/value``.
    package var wave: Wave?

    /// What the ``crash`` says about the program. A crash without an ``exit`` is a fatal signal during a stop.
    package var blame: ExitBlame { exit?.blame ?? .bug }

    package struct Exit: Equatable, Sendable {
        /// The exit code; nil if a signal has killed the process, or if its exit status is unknown.
        package private(set) var code: Int?
        /// Whether ``ClusterEvent/crash`` says more than the exit status.
        package private(set) var isExplained: Bool
        package private(set) var blame: ExitBlame

        package init(code: Int?, isExplained: Bool, blame: ExitBlame) {
            self.blame = blame
            self.code = code
            self.isExplained = isExplained
        }
    }

    package struct Mistake: Equatable, Sendable {
        /// A sentence without its subject, which is the node.
        package private(set) var problem: String
        package private(set) var advice: String

        package init(_ problem: String, advice: String) {
            self.problem = problem
            self.advice = advice
        }
    }

    package init(
        cursor: Int,
        time: String,
        kind: Kind,
        code: Code? = nil,
        node: NodeName? = nil,
        message: Sentence,
        state: NodeState? = nil,
        isDone: Bool = false,
        mesh: MeshProgress? = nil,
        partition: [[NodeName]]? = nil,
        crash: Sentence? = nil,
        exit: Exit? = nil,
        mistake: Mistake? = nil,
        wave: Wave? = nil
    ) {
        self.cursor = cursor
        self.time = time
        self.kind = kind
        self.code = code
        self.node = node
        self.message = message
        self.state = state
        self.isDone = isDone
        self.mesh = mesh
        self.partition = partition
        self.crash = crash
        self.exit = exit
        self.mistake = mistake
        self.wave = wave
    }

    /// The plain message without the name of ``node`` at its start, such as `: paused`; nil if it begins otherwise.
    package var messageAfterNode: Substring? {
        guard let node, let rest = message.plain[...].behind(node.text), rest.first?.isNumber != true else {
            return nil
        }
        return rest
    }

    /// The event in the format of server-sent events, with the cursor as its id.
    package var serverSentText: String {
        "id: \(cursor)\nevent: \(kind.rawValue)\ndata: \(json.text(.compact))\n\n"
    }
}

extension ClusterEvent: APIDocument {
    package static var blank: Self { ClusterEvent(cursor: 0, time: "", kind: .supervisor, message: "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("cursor", &cursor, .largeCount)
        fields.required("time", &time, .time)
        fields.required("event", &kind, .word(expected: "a known event"))
        fields.required("message", &message, .sentence)
        fields.optional("labelled_message", &message.labelledText, .text)
        fields.optional("code", &code, .wordIfKnown(), default: nil)
        fields.optional("node", &node, .node)
        fields.optional("state", &state, .stateIfKnown, default: nil)
        fields.optional("mesh", &mesh, .object(named: "MeshProgress"))
        fields.optional("partition", &partition, .nodeLists)
        fields.optional("done", &isDone, .flag, default: false)
        fields.optional("crash", &crash, .sentence)
        fields.optional("labelled_crash", &crash.labelledText, .text)
        fields.optional("exit", &exit, .object())
        fields.optional("wave", &wave, .object(named: "Wave"))
        fields.optional("mistake", &mistake, .object())
    }
}

extension ClusterEvent.Exit: APIDocument {
    package static var blank: Self { Self(code: nil, isExplained: false, blame: .error) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.nullable("code", &code, .count)
        fields.required("explained", &isExplained, .flag)
        fields.defaulted("blame", &blame, .word(), default: .error)
    }
}

extension ClusterEvent.Mistake: APIDocument {
    package static var blank: Self { Self("", advice: "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("problem", &problem, .text)
        fields.required("advice", &advice, .text)
    }
}

extension FieldFormat<NodeState?> {
    fileprivate static let stateIfKnown = wordIfKnown().described(as: JSONSchema.reference("NodeState"))
}

/// The progress of a forming mesh.
package struct MeshProgress: Equatable, Sendable {
    package var ready: Int
    package var nodes: Int
    package var mesh: MeshStatus
    /// The links between ready nodes that their lists of peers show; nil in an event, which has no such lists. With
    /// `mesh.links: none`, ``mesh`` counts none of them.
    package var linksSeen: Int?
    /// The pairs of ready nodes in which one can dial the other; nil in an event that has been read from JSON.
    package var linksPossible: Int?

    package init(ready: Int, nodes: Int, mesh: MeshStatus, linksSeen: Int? = nil) {
        self.linksSeen = linksSeen
        self.ready = ready
        self.nodes = nodes
        self.mesh = mesh
    }

    /// The number of ready nodes without the clients.
    package var readyMembers: Int { ready - mesh.clients }

    /// Whether several members are ready, but no links are expected.
    package var isLinkless: Bool { readyMembers > 1 && mesh.links == 0 && mesh.linksExpected == 0 }
}

extension MeshProgress: APIDocument {
    package static var blank: Self { MeshProgress(ready: 0, nodes: 0, mesh: .blank) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("ready", &ready, .count)
        fields.required("nodes", &nodes, .count)
        mesh.declareLinks(&fields)
        mesh.declareState(&fields)
        mesh.declareDetails(&fields)
    }
}

extension MeshProgress {
    /// Whether no hook is running, and at most `failed` of the nodes that should run are not ready.
    package func isSettled(failed: Int) -> Bool { mesh.hook == nil && ready + failed >= nodes }

    /// Whether every node that should run is ready, stays so, and is linked.
    package var isUp: Bool { isSettled(failed: 0) && mesh.isFormed && mesh.crashLoops.isEmpty }

    /// `3 of 3 nodes ready, 3 of 3 links, formed and converged`.
    package var sentence: String {
        let formed = mesh.isSparse ? ", connected" : ", formed"
        let isMesh = readyMembers > 1 && mesh.isFormed && !isLinkless && mesh.idle == 0
        let state = !isMesh ? "" : formed + (mesh.isConverged == true ? " and converged" : "")
        return "\(ready) of \(ReadableText.count(nodes, "node")) ready, \(linksText)" + state
    }

    /// `3 nodes ready`.
    package var readyText: String { ReadableText.count(ready, "node") + " ready" }

    /// `2 of 3 links`.
    package var linksText: String {
        if isLinkless {
            guard let linksSeen else { return "no links required" }
            return linksSeen == 0
                ? "no links between them seen" : ReadableText.count(linksSeen, "link") + " seen"
        }
        if mesh.isSparse, let linksPossible { return "\(mesh.links) of \(linksPossible) possible links" }
        return "\(mesh.links) of \(ReadableText.count(mesh.linksExpected, "link"))"
    }
}
