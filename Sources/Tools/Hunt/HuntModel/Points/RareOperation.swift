import Basics
import HuntStories

// The hunt records the file calls and messages of each operation. It then repeats the operation, and crashes a node at
// one of those calls or messages each time.
//
//     RareOperation   something that makes a program do rare work, such as a command or a join
//     Recording       the calls on files and the messages of one life with that operation
//     FileKinds       compares recordings, to find the names that differ from life to life
//     CrashPoint      a step of the operation that quiet running lacks
//     PointTrial      one way to crash at a point
//     PointLedger     keeps the recordings and counts the trials, also from one hunt to the next
//
// In HuntSearch, PointPlan chooses the next life, and StoryDraw+Points writes its story.

/// Something that makes a program do rare work, and the node at which it happens.
package struct RareOperation: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// A few single writes. This is the quiet running with which the other operations are compared.
        case writing
        /// Whatever the nodes do by themselves after many writes.
        case snapshot
        case command(String)
        /// A join, a leave, a wipe, an orderly restart, or a change of version.
        case change(Fault.Kind)
        /// The upgrade of the last old node, after which many programs convert their data.
        case lastUpgrade
        /// The start after a crash.
        case recovery
        /// A node returns after it has missed many writes.
        case catchUp
        case election
        /// Stands in for an election if clients see no leader: the busiest node is cut off for a while.
        case isolation
    }

    package static let writing = RareOperation(.writing, at: nil)
    package static let snapshot = RareOperation(.snapshot, at: nil)
    /// A command may work only at a leader that clients cannot see, so it runs at so many nodes of each role.
    private static let maxNodesOfCommand = 3

    package let kind: Kind
    /// For a join, this is the newcomer's role, if it has one.
    package let node: Title?

    package init(_ kind: Kind, at node: Title?) {
        self.kind = kind
        self.node = node
    }

    /// The name in the summary, which counts all nodes together.
    package var name: String {
        switch kind {
        case .writing: "ordinary writes"
        case .snapshot: "snapshot"
        case .command(let name): name
        case .change(let fault): fault == .restart ? "orderly restart" : fault.name
        case .lastUpgrade: "upgrade"
        case .recovery: "restart"
        case .catchUp: "catch-up"
        case .election: "election"
        case .isolation: "isolation"
        }
    }

    package var isCommand: Bool { if case .command = kind { true } else { false } }
    package var isQuiet: Bool { kind == .writing || kind == .snapshot }
    /// Whether the user has asked for the operation: a command, or a change of members or versions.
    package var isNamed: Bool {
        switch kind {
        case .command, .change, .lastUpgrade: true
        case .writing, .snapshot, .recovery, .catchUp, .election, .isolation: false
        }
    }
    /// The title of the node that the operation is about.
    var subject: Title? { kind == .change(.join) ? .newcomer : node }

    func stopsNode(in profile: Profile) -> Bool {
        switch kind {
        case .writing, .snapshot, .command: false
        case .change(let fault): fault.kills
        case .lastUpgrade, .recovery: true
        case .catchUp, .election, .isolation: profile.kindOfAbsence == .kill
        }
    }

    /// The name in the ledger.
    var key: String {
        (isCommand ? "command " : kind == .lastUpgrade ? "last " : "") + name + (node.map { " at \($0.word)" } ?? "")
    }

    /// Lower ranks come first. Random stories often crash a node around a restart or an election, so those can wait.
    package var rank: Int {
        switch kind {
        case .writing, .snapshot, .command, .change: 0
        case .lastUpgrade, .recovery: 1
        case .catchUp, .election, .isolation: 2
        }
    }

    /// Returns the operations that the allowed faults can cause.
    package static func all(in profile: Profile) -> [RareOperation] {
        let kinds = profile.kinds.distinct
        var all = [writing]
        func add(_ kind: Kind, at nodes: [Title?]) { all += nodes.map { RareOperation(kind, at: $0) } }
        for (name, roles) in kinds.contains(.command) ? profile.commands.sorted(on: \.key) : [] {
            add(.command(name), at: profile.typicalNodes(in: roles, upTo: maxNodesOfCommand))
        }
        for kind in kinds where kind.isLasting || kind == .restart {
            let roles = kind.changesVersion ? profile.oldVersion?.roles : profile.cast.roles(for: kind).map(Set.init)
            let nodes = profile.typicalNodes(in: roles)
            add(.change(kind), at: kind == .join ? roles?.sorted().map(Title.role) ?? [nil] : nodes)
            if kind == .upgrade, nodes.count > 1 { add(.lastUpgrade, at: [nodes.first]) }
        }
        if profile.volume.allowsBursts, profile.strategies.contains(.volume) { all.append(snapshot) }
        if profile.kindOfCrash != nil { add(.recovery, at: profile.typicalNodes(in: nil)) }
        guard profile.nodes > 1, profile.kindOfAbsence != nil else { return all }
        add(.catchUp, at: [profile.titles.last])
        if profile.hasLeaderChanged { add(.election, at: [.leader]) }
        if !profile.hasLeader, profile.nodes > 2, profile.census.hasMessages { add(.isolation, at: [.busiest]) }
        return all
    }
}

extension Profile {
    package var kindOfCrash: Fault.Kind? { [.kill, .power].first(where: kinds.contains) }
    /// The mildest allowed fault that keeps a node away from the others.
    package var kindOfAbsence: Fault.Kind? { [.cut, .silence, .pause, .kill].first(where: kinds.contains) }

    /// Returns the leader and a follower, and of the other nodes the first and the last in each role.
    fileprivate func typicalNodes(in roles: Set<String>?, upTo count: Int = 2) -> [Title] {
        let all = titles(in: roles)
        return all.filter { title in
            guard case .node = title else { return title == .leader || title == .follower(1) }
            let peers = all.filter { part(of: $0) == part(of: title) }
            return peers.prefix(count - 1).contains(title) || peers.last == title
        }
    }

    /// Returns a word that nodes share if they play the same part, as all followers or all nodes of a role do.
    func part(of title: Title) -> String {
        switch title {
        case .node(let number): "role \(cast.role(of: number) ?? "")"
        case .follower: "follower"
        default: title.word
        }
    }
}
