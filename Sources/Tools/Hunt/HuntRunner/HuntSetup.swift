import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Glibc
import HuntModel
import HuntStories
import Posix
import Supervision
import Workload

/// What the command line, cluster.yaml and hunt.yaml say about a hunt.
struct HuntSetup {
    /// Clusters mostly wait, so there are more of them than processors; but each takes the memory of all its nodes.
    private static let usualClusterCount = min(2 * max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))), 8)

    private(set) var invocation: Invocation
    let layout: Layout
    var cluster: ClusterPlan
    var plan: HuntPlan
    let seed: UInt64
    var kinds: [Fault.Kind]
    var oldVersion: OldVersion?
    /// How many lives run side by side whatever the load.
    var clusterCount: Int
    /// Whether `--clusters` forbids more.
    let isClusterCountFixed: Bool
    /// The strategies that a benchmark has switched off; nil outside of a benchmark.
    let omittedStrategies: [Strategy]?

    init(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        self.invocation = invocation
        seed = UInt64(try arguments.number(Hunt.seed, in: 0...Int.max, of: verb) ?? .random(in: 1...999_999))
        clusterCount = try arguments.number(Hunt.clusters, in: 1...64, of: verb) ?? Self.usualClusterCount
        isClusterCountFixed = arguments[Hunt.clusters] != nil
        layout = try invocation.announcedLayout()
        cluster = try invocation.builtPlan(in: layout)
        invocation.noteUnused(by: cluster, in: layout)
        if let advice = OriginalNode.advice(in: layout) {
            throw Failure(.configuration, "cannot tell how to run the program in node-1", advice: Sentence(advice))
        }
        let count = try arguments.number(Hunt.nodes, in: Story.nodeCounts, of: verb)
        try cluster.setNodes(count, from: "--nodes", invocation.console)
        guard Story.nodeCounts.contains(cluster.nodes) else {
            let message =
                "a hunt can run at most \(Story.nodeCounts.upperBound) nodes, "
                + "but this cluster would have \(cluster.nodes), counting the nodes of all roles"
            let way =
                cluster.growingRole(among: []) == nil
                ? "Lower `nodes` of the roles in cluster.yaml"
                : "If cluster.yaml has several roles, --nodes sets the size of only one of them. "
                    + "Try: supervisor hunt --nodes 5"
            throw Failure(.configuration, Sentence(message), advice: "A few nodes are enough to find most bugs. \(way)")
        }
        if cluster.foundingMembers.isEmpty {
            let advice: Sentence = "Add a role that keeps running to cluster.yaml"
            throw Failure(
                .configuration,
                "all nodes are jobs, and a hunt does not inject faults into jobs",
                advice: advice
            )
        }
        for note in ClusterSearch(from: layout).misnamed("hunt.yaml") { invocation.console.note(note) }
        do {
            plan = try HuntPlan.load("\(layout.directory)/hunt.yaml", for: cluster) ?? .usual(for: cluster)
        } catch {
            throw Failure(error)
        }
        if arguments.has(TemporaryMesh.allowCrashes) { plan.passRule.crashes = .allowed }
        // Small logs would be rotated away before the hunt has searched them.
        if plan.forbidsAnything { cluster.logs = LogPolicy() }
        for warning in plan.warnings { invocation.console.note(warning) }
        let words = try Self.faults(in: arguments[Hunt.faults], for: cluster, of: verb)
        kinds = words.map(Fault.Kind.named) ?? plan.faults ?? Fault.Kind.usual
        if words == nil, !plan.rolesOfCommands.isEmpty, !kinds.contains(.command) { kinds.append(.command) }
        if let words { plan.rolesOfFaults = Fault.Kind.roles(in: words) }
        let omitted = getenv("SUPERVISOR_HUNT_WITHOUT").map { String(cString: $0).split(separator: ",") }
        omittedStrategies = try omitted?.map { word throws(Failure) in
            if let strategy = Strategy(rawValue: String(word)) { return strategy }
            let known = Strategy.allCases.map(\.rawValue).joined(separator: ",")
            throw Failure(.usage, "SUPERVISOR_HUNT_WITHOUT takes some of \(known), not \"\(word)\"")
        }
        self.invocation.console.recordedLabels = RecordedLabels(of: cluster, layout)
        // `--faults` without an upgrade switches the `from` of hunt.yaml off.
        let named = kinds.first(where: \.changesVersion)
        guard arguments.operands.isEmpty, named != nil || arguments.has(Hunt.from) || !arguments.has(Hunt.faults) else {
            return
        }
        oldVersion = try findOldVersion(typed: arguments[Hunt.from])
        if let named, oldVersion == nil {
            throw Failure(.configuration, "the fault `\(named)` \(Self.lackOfOldVersion)")
        }
        if oldVersion != nil, !kinds.contains(.upgrade) { kinds.append(.upgrade) }
    }

    /// The profile of a program that has not run yet.
    var profile: Profile {
        let members = cluster.foundingMembers
        var profile = Profile(nodes: members.count, settle: plan.settle)
        profile.wantedKinds = kinds
        profile.fairKinds = plan.fairFaults?.kinds
        profile.keys = plan.keys
        profile.writesKeys = plan.traits.writesKeys
        profile.compares = plan.traits.canCompare
        profile.reads = plan.keep.needs.readsDuringFaults
        profile.asksForReads = plan.traits.canRead && (plan.traits.isDescribed || plan.traits.fixesPromise)
        profile.sendsTransactions = plan.keep.needs.transactions
        profile.life = plan.life
        profile.volume = Volume(wanted: plan.volume)
        profile.maxDown = plan.maxDown ?? members.count
        profile.commands = plan.rolesOfCommands
        profile.stopsAfterCalls = InterceptedCalls.outlastSignals
        profile.cast = cast
        profile.nodesBehindNAT = members.filter { $0.place.nat != nil }.map(\.name)
        let joins = kinds.contains(.join) ? Story.maxJoins : 0
        profile.roundTrip = cluster.slowestRoundTrip(
            among: NodeName.upTo(min(cluster.nodes + joins, cluster.nodeNumbers.upperBound))
        )
        profile.oldVersion = oldVersion
        profile.strategies.subtract(omittedStrategies ?? [])
        // `--shrink` waits for all of `settle`, because only a search measures how long correct nodes can lag.
        if invocation.arguments.has(Hunt.shrink) { profile.longestLull = plan.settle }
        return profile
    }

    /// The role of each node that is a job.
    var jobs: [NodeName: String] {
        var jobs: [NodeName: String] = [:]
        for name in cluster.nodeNames where cluster.node(name).isJob {
            jobs[name] = cluster.role(of: name)?.name
        }
        return jobs
    }

    var cast: Cast {
        var cast = Cast()
        for name in cluster.nodeNames { cast.ofNode[name] = cluster.role(of: name) }
        cast.jobs = Set(jobs.keys)
        for node in cluster.foundingMembers
        where node.worksOutsideItsFolder(in: layout) || !node.linkedFolders(in: layout).isEmpty {
            cast.workingElsewhere.insert(node.role?.name)
        }
        cast.ofWrites = plan.traits.rolesOfWrites
        cast.ofReads = plan.traits.rolesOfReads
        cast.announcingLeaves = Set(cluster.allRoles.filter { $0.hooks.commands[.removed] != nil }.map(\.name))
        cast.usualNewcomer = cluster.largestRole.name
        cast.chosen = plan.rolesOfFaults
        return cast
    }

    /// Returns the words of `--faults`.
    private static func faults(in list: String?, for cluster: ClusterPlan, of verb: Verb) throws(Failure) -> [String]? {
        let roles = cluster.memberRoleNames
        let words = list?.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        for word in words ?? [] where !Fault.Kind.isWord(word) {
            guard let role = Fault.Kind.withRole(word)?.role else {
                throw .usage(
                    "unknown fault \"\(word)\" in --faults; "
                        + "choose one or more of \(Fault.Kind.words.joined(separator: ","))",
                    of: verb
                )
            }
            if roles.contains(role) { continue }
            if cluster.roleNames.contains(role) {
                throw .usage(
                    "the role `\(role)` in --faults is a job (a task that ends). "
                        + "A hunt does not inject faults into jobs",
                    of: verb
                )
            }
            throw .usage(
                "--faults names `\(role)`, which is not a role in cluster.yaml" + NearestName.advice(role, in: roles),
                of: verb
            )
        }
        return words
    }

    /// Says what runs, and what it has to keep.
    var introduction: String {
        let program = cluster.node(.first).program
        let command = ReadableText.onOneLine(program.command.joined(separator: " "))
        let shortCommand = ReadableText.onOneLine(File.split(program.command[0]).name) + " …"
        let roles = cluster.memberRoles.filter { $0.nodes > 0 }.map { "\($0.nodes) \($0.name ?? "")" }.joined(
            separator: ", "
        )
        let subject =
            cluster.roles.count > 1
            ? "\(cluster.name) (\(roles))"
            : program.isBuiltIn ? "the built-in program" : command.count > 50 ? shortCommand : command
        return
            "hunting in \(ReadableText.count(cluster.foundingMembers.count, "node")) of \(subject), with seed \(seed)\n"
            + "the promise: \(plan.keep.promise)"
            + plan.checkers.filter { $0.name == Checkers.never.name }.map { "; and \($0.promise)" }.joined()
            + (plan.legend(invocation.console.labels).map { "\n\($0)" } ?? "")
    }
}
