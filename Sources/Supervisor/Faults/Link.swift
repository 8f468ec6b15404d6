import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import Gossip
import Supervision
import WireModel

extension Verb {
    static let link = Verb(
        name: "link",
        summary: "slow down or break the link between two nodes",
        operands: "NODE NODE",
        operandCount: 2...2,
        options: [
            Link.like, Link.delay, Link.rate, Link.packetLoss, Link.messageLoss, Link.drop, Link.first, Link.duplicate,
            Link.reorder, Link.oneWay, Link.down, Link.silent, Link.seed,
        ],
        formerOptions: [Link.loss, Link.resend],
        details: """
            Sets the faults of the link between two nodes, in both directions. They replace any earlier faults of that
            link. Without options, the command shows the current faults. To remove them, use `heal`.

            To select several links, write a list such as 1,3 or 2-5, or `all`, in place of a node.

            TCP sends a lost packet again, so with --packet-loss every message still arrives, but late. A lost UDP
            datagram is not sent again. Only UDP datagrams can be duplicated or reordered. --message-loss loses
            only WebSocket messages and UDP datagrams. The command refuses a fault that cannot affect what the nodes speak.

            To use --packet-loss with built-in nodes, set `wire: all` in cluster.yaml. Between built-in nodes, --delay
            normally delays only the messages. With `wire: all`, --delay also makes their TCP connections take longer to
            open and to reach full speed.

            \(Link.networks) You can override a single value with another option, such as --delay.
            """,
        examples: [
            ("link 1 3 --delay 50ms --message-loss 10%", "make a link slow, and lose a tenth of its messages"),
            ("link all all --like 4g", "make every link behave like a mobile network"),
            ("link 1 2 --drop TRANSACTION --first 2", "lose the next two transactions in each direction"),
            ("link 1 3 --down", "cut a link"),
            ("link 2 all --message-loss 100% --one-way", "let node-2 receive messages, but lose all that it sends"),
            ("link 1 3", "show the faults of a link"),
        ],
        run: Link.run
    )
}

enum Link {
    static let like = CommandOption(
        "like",
        value: "NETWORK",
        choices: TypicalNetwork.allCases.map(\.rawValue),
        "imitate a typical network: " + TypicalNetwork.allCases.map(\.rawValue).joined(separator: ", ")
    )
    static let delay = CommandOption(
        "delay",
        value: "TIME",
        "delay each message by this time, such as 50ms; at most 1m"
    )
    static let rate = CommandOption("rate", value: "SIZE", "limit the bandwidth, such as 100KB/s or 40Mbit/s")
    static let packetLoss = CommandOption("packet-loss", value: "SHARE", "lose this share of the packets, such as 10%")
    static let messageLoss = CommandOption(
        "message-loss",
        value: "SHARE",
        "lose this share of the messages, such as 10%. Unlike lost TCP packets, they are not sent again"
    )
    static let loss = CommandOption("loss", value: "SHARE", "now --message-loss")
    static let resend = CommandOption("resend", "with --loss: now --packet-loss")
    fileprivate static let losses = [packetLoss, messageLoss, loss]
    static let drop = CommandOption("drop", value: "TYPE", "lose messages of this type, such as TRANSACTION")
    static let first = CommandOption(
        "first",
        value: "COUNT",
        "with --drop: lose only this many messages in each direction (default: all)"
    )
    static let duplicate = CommandOption("duplicate", value: "SHARE", "deliver this share of the UDP datagrams twice")
    static let reorder = CommandOption(
        "reorder",
        value: "SHARE",
        "deliver this share of the UDP datagrams after the datagram that follows"
    )
    static let down = CommandOption("down", "close the connections between the nodes, and refuse new ones")
    static let silent = CommandOption("silent", "with --down: let new connections hang instead of refusing them")
    static let oneWay = CommandOption("one-way", "affect only messages from the first node to the second")
    static let seed = CommandOption(
        "seed",
        value: "NUMBER",
        "the random seed that chooses the affected messages (default: 0)"
    )

    /// What each network does to a link, as a sentence.
    fileprivate static var networks: String {
        let all = TypicalNetwork.allCases.map { "\($0.rawValue) (\($0.impairment.text))" }
        return "The networks for --like are \(ReadableText.list(all))."
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let ends = try LinkEnds(invocation.expandingRoles(in: invocation.arguments.operands), of: invocation.verb)
        let order = try LinkOrder(invocation.arguments, of: invocation.verb)
        if order == .show { return try show(ends, invocation) }
        let change = try FaultChange(invocation)
        let needsDatagrams = [duplicate, reorder].contains(where: invocation.arguments.has)
        func carryOut(_ order: LinkOrder) throws(Failure) -> (before: ClusterStatus, faults: Faults) {
            try change.make(between: ends) { faults, status throws(FaultError) in
                for (one, other) in ends.pairs(in: status) { try order.apply(to: &faults, one, other) }
            }
        }
        if let preparation = order.preparation { _ = try carryOut(preparation) }
        let (before, faults) = try carryOut(order)
        let lines = LinkReport(faults, ends.pairs(in: before), among: before.members.count, NodeLabels(before)).lines
        try change.show(
            faults,
            lines,
            unreached: try change.limits(after: before) + (needsDatagrams ? withoutDatagrams(ends, before) : [])
        )
        if let doubt = invocation.arguments[drop].flatMap(doubt) { invocation.console.note(doubt) }
    }

    /// Returns a warning if none of the nodes has a socket for datagrams.
    private static func withoutDatagrams(_ ends: LinkEnds, _ status: ClusterStatus) -> [Sentence] {
        let names = Set(ends.pairs(in: status).flatMap { [$0.0, $0.1] })
        let sockets = status.nodes.filter { names.contains($0.name) }.flatMap { $0.listens ?? [] }
        if sockets.contains(where: { $0.transport == "udp" }) { return [] }
        return ["--duplicate and --reorder affect only UDP datagrams, but none of these nodes listens on a UDP port"]
    }

    /// Returns a question if a type looks mistyped. It is no error, because a program may have types of its own.
    static func doubt(about type: String) -> String? {
        let nearest = NearestName.find(type, in: MessageType.allCases.map(\.rawValue))
        guard let nearest, nearest != type.uppercased() else { return nil }
        return "this drops only messages whose type is \(type); did you mean \(nearest)?"
    }

    private static func show(_ ends: LinkEnds, _ invocation: Invocation) throws(Failure) {
        let status = try ControlClient(invocation).status()
        try ends.check(in: status)
        if invocation.wantsJSON { return try invocation.console.print(status.mesh.faults.json) }
        let report = LinkReport(
            status.mesh.faults,
            ends.pairs(in: status),
            among: status.servers.count,
            NodeLabels(status)
        )
        for line in report.lines + distance(ends, status) { try invocation.console.print(line) }
    }

    /// Returns a line with the round trip of a single link, if both of its nodes have a region.
    private static func distance(_ ends: LinkEnds, _ status: ClusterStatus) -> [String] {
        let pairs = ends.pairs(in: status)
        func region(of name: NodeName) -> Region? { status.nodes.first { $0.name == name }?.region }
        guard pairs.count == 1, let one = region(of: pairs[0].0), let other = region(of: pairs[0].1) else { return [] }
        let way = one == other ? "within \(one.rawValue)" : "between \(one.rawValue) and \(other.rawValue)"
        return ["a round trip \(way) takes \(ReadableText.span(one.roundTrip(to: other))) without faults"]
    }
}

/// What the options of `link` ask for.
enum LinkOrder: Equatable {
    case show
    case takeDown(silently: Bool)
    case impair(LinkImpairment, oneWay: Bool, seed: UInt64?)

    init(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) {
        let impairing = ([Link.like, Link.delay, Link.rate] + Link.losses + [Link.drop, Link.duplicate, Link.reorder])
            .filter(arguments.has)
        for (option, needed, example) in [
            (Link.silent, Link.down, "--down --silent"), (Link.first, Link.drop, "--drop TRANSACTION --first 2"),
            (Link.resend, Link.loss, "--loss 30% --resend"),
        ] where arguments.has(option) && !arguments.has(needed) {
            throw .usage("--\(option.name) needs --\(needed.name), as in \(example)", of: verb)
        }
        if arguments.has(Link.down) {
            guard impairing.isEmpty else {
                let names = ReadableText.list(impairing.map { "--\($0.name)" })
                throw .usage("--down cannot be combined with \(names), because --down blocks all traffic", of: verb)
            }
            guard !arguments.has(Link.oneWay) else {
                throw .usage(
                    "--down cuts both directions; to cut one, use --packet-loss 100% --one-way. "
                        + "Between built-in nodes, use --message-loss 100% --one-way",
                    of: verb
                )
            }
            self = .takeDown(silently: arguments.has(Link.silent))
        } else if impairing.isEmpty {
            guard !arguments.has(Link.oneWay) else {
                throw .usage("--one-way needs a fault, as in --delay 50ms --one-way", of: verb)
            }
            self = .show
        } else {
            self = .impair(
                try Self.impairment(arguments, of: verb),
                oneWay: arguments.has(Link.oneWay),
                seed: try arguments.number(Link.seed, in: 0...Int.max, of: verb).map(UInt64.init)
            )
        }
    }

    /// What to do first, so that `--first` counts from now on: a rule that is set again unchanged goes on counting.
    var preparation: LinkOrder? {
        guard case .impair(let impairment, let isOneWay, _) = self else { return nil }
        let counts = impairment.drops.contains { $0.limit != nil }
        return counts ? .impair(.none, oneWay: isOneWay, seed: nil) : nil
    }

    /// Sets the faults between two nodes.
    func apply(to faults: inout Faults, _ one: NodeName, _ other: NodeName) throws(FaultError) {
        switch self {
        case .show: break
        case .takeDown(let silently): try faults.takeDown(one, other, silently: silently)
        case .impair(let impairment, let isOneWay, let seed):
            try faults.impair(from: one, to: other, impairment)
            if !isOneWay { try faults.impair(from: other, to: one, impairment) }
            if let seed { faults.seed = seed }
        }
    }
}

/// Reads the values of the options.
extension LinkOrder {
    /// Returns the typical figures of the network, if one is named, with those of the other options in their place.
    private static func impairment(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> LinkImpairment {
        let network: TypicalNetwork? = try arguments.choice(Link.like, of: verb)
        let typical = network?.impairment ?? .none
        var impairment = LinkImpairment(
            delayMilliseconds: try milliseconds(arguments, of: verb) ?? typical.delayMilliseconds,
            loss: try loss(arguments, of: verb) ?? typical.loss,
            bytesPerSecond: try rate(arguments, of: verb) ?? typical.bytesPerSecond,
            drops: try drops(arguments, of: verb)
        )
        impairment.retransmits = arguments.losesPackets && impairment.loss > 0
        for (option, share) in [(Link.duplicate, \LinkImpairment.duplication), (Link.reorder, \.reordering)]
        where arguments.has(option) {
            impairment[keyPath: share] = try arguments.share(option, mayBeAll: true, of: verb)
        }
        return impairment
    }

    private static func loss(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> Double? {
        let given = Link.losses.filter(arguments.has)
        guard let option = given.first else { return nil }
        guard given.count == 1 else {
            throw .usage("a link has one kind of loss: leave out --\(option.name) or --\(given[1].name)", of: verb)
        }
        return try arguments.share(option, mayBeAll: true, of: verb)
    }

    private static func milliseconds(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> Int? {
        guard let duration = try arguments.duration(Link.delay, of: verb) else { return nil }
        let (whole, rest) = duration.components
        let milliseconds = whole * 1_000 + rest / 1_000_000_000_000_000
        guard duration == .milliseconds(milliseconds), milliseconds <= LinkImpairment.maxDelayMilliseconds else {
            throw .usage("--delay takes whole milliseconds up to 1m, not \"\(arguments[Link.delay] ?? "")\"", of: verb)
        }
        return Int(milliseconds)
    }

    private static func rate(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> Int? {
        guard let text = arguments[Link.rate] else { return nil }
        let bytes = RateFormat.parse(text)
        if let bytes, LinkImpairment.rates.contains(bytes) { return bytes }
        if bytes == 0 { throw .usage("--rate 0 would let nothing pass; to cut the link, use --down", of: verb) }
        let rates = LinkImpairment.rates
        let range = "from \(ReadableText.rate(rates.lowerBound)) to \(ReadableText.rate(rates.upperBound))"
        throw .usage("--rate takes a rate such as 100KB/s or 40Mbit/s, \(range), not \"\(text)\"", of: verb)
    }

    private static func drops(_ arguments: ParsedArguments, of verb: Verb) throws(Failure) -> [MessageDrop] {
        guard let type = arguments[Link.drop] else { return [] }
        guard (1...MessageDrop.maxTypeLength).contains(type.utf8.count) else {
            throw .usage(
                "--drop takes a message's type such as TRANSACTION, 1 to \(MessageDrop.maxTypeLength) bytes",
                of: verb
            )
        }
        return [MessageDrop(type: type, limit: try arguments.number(Link.first, in: MessageDrop.counts, of: verb))]
    }
}

extension ParsedArguments {
    fileprivate var losesPackets: Bool { has(Link.packetLoss) || has(Link.resend) }
}

/// The links of each node on one side with each node on the other.
struct LinkEnds: Equatable {
    private let from: NodeSelection
    private let to: NodeSelection

    /// Reads two operands, each a node, a list of nodes separated by commas, or `all`.
    init(_ operands: [String], of verb: Verb) throws(Failure) {
        from = try NodeSelection([operands[0]], of: verb, orClient: true)
        to = try NodeSelection([operands[1]], of: verb, orClient: true)
        if case .names(let one) = from, case .names(let other) = to, one == other, one.count == 1 {
            throw .usage("\(one[0]) has no link to itself", of: verb)
        }
    }

    /// Throws if the cluster lacks one of the nodes.
    func check(in status: ClusterStatus) throws(Failure) {
        let all = status.servers.map(\.name)
        let members = status.linkEnds
        let missing = (from.names(outOf: all) + to.names(outOf: all)).filter { !members.contains($0) }
        if !missing.isEmpty { throw .noNodes(missing, labels: NodeLabels(status)) }
    }

    /// Returns the pairs of different nodes, in the order of the operands.
    func pairs(in status: ClusterStatus) -> [(NodeName, NodeName)] {
        let all = status.servers.map(\.name)
        return from.names(outOf: all).flatMap { one in
            to.names(outOf: all).filter { $0 != one }.map { (one, $0) }
        }
    }
}

extension ClusterStatus {
    /// Returns a line for like faults of these links, without the partition.
    func faultLines(between ends: LinkEnds) -> [String] {
        let faulty = Set(mesh.faults.faultyLinks)
        let pairs = ends.pairs(in: self).filter { faulty.contains(NodePair($0.0, $0.1)) }
        return LinkReport(mesh.faults, pairs, among: members.count, NodeLabels(self)).lines
    }
}
