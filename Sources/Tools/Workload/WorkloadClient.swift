import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import HuntStories
import Posix
import Supervision
import Transport
import WireCalls

// The workload is what clients do during a hunt.
//
//     HuntPlan         hunt.yaml: the requests, and the checkers of its promises
//     WorkloadClient   asks one node or all, and runs commands
//     Dialects/        how a request is sent: as hunt.yaml describes it, through the user's client, as a TRANSACTION, or in
//                      Maelstrom's protocol
//     Programs/        the processes of the user's client
//     Maelstrom/       holds the conversations of Maelstrom's workloads, for a hunt and for the TestClients of a test
//     Exchange         one request, with its deadline
//     AnswerRules      decides whether an answer is an acknowledgement, a refusal, or neither

/// Sends reads and writes to the nodes of one cluster. The plan's ``Dialect`` decides how.
///
/// Each `done` is called once, in a later turn of the loop, and within the request's timeout.
package final class WorkloadClient {
    let plan: HuntPlan
    /// All nodes that this life has had.
    private(set) var nodes: [NodeSettings]
    /// The numbers of those that have joined and not left.
    package private(set) var members: [NodeName]
    /// The plan with the roles of the nodes that have joined.
    private var cluster: ClusterPlan
    let layout: Layout
    let enclosure: Enclosure?
    let transport: Transport
    let book: SocketBook
    /// Whether a value that occurs twice in an answer counts twice, unless `each` finds it.
    package var countsRepeats = true
    /// The time that each request gets beyond its `timeout`, because the node may have to ask distant peers.
    package var extraTime = Duration.zero
    /// How the program answers a read of a key that nobody has written, if it does so with an error.
    package var missingKeyAnswer: NodeAnswer?
    /// Takes the syncs of commands; nil unless a power cut may follow.
    package var syncObserver: CommandCalls.SyncObserver?
    /// Receives the path of each file that a client command opens for writing. Without an observer, the supervisor does
    /// not intercept the command's `open` system calls.
    package var openObserver: ((String) -> Void)?
    /// Finds the token of a node, by the node's name. It is called once for each node.
    package var findToken: (NodeName) throws(Failure) -> String? = { _ in nil }
    private var tokens: [NodeName: String?] = [:]
    package let processes: ClientPool
    /// The latest failed request of each kind at each node, unless a later one has succeeded there.
    private var failures: [NodeName: [String: Call]] = [:]
    private var exchanges: [UInt64: Exchange] = [:]

    /// The copy's `enclosure` and `loopback` hold for the commands as for its nodes.
    package init(
        _ plan: HuntPlan,
        nodes: [NodeSettings],
        in layout: Layout,
        _ transport: Transport,
        enclosure: Enclosure? = nil,
        loopback: Loopback = Loopback()
    ) {
        book = SocketBook(loopback, aliases: RecordedAliases(of: layout))
        for node in nodes { book.apply(.added(node: node.name, ports: node.listeningPorts)) }
        self.enclosure = enclosure
        self.plan = plan
        cluster = plan.cluster
        self.nodes = nodes
        members = nodes.map(\.name)
        self.layout = layout
        self.transport = transport
        processes = ClientPool(maxProcesses: plan.traits.processesPerNode ?? 0, transport.loop)
    }

    var loopback: Loopback { book.loopback }

    /// Returns nil if the node has no token.
    func token(of node: NodeSettings) throws(Failure) -> String? {
        if let known = tokens[node.name] { return known }
        let token = try findToken(node.name)
        tokens[node.name] = .some(token)
        return token
    }

    /// What the commands have met outside the copy.
    package var remarks: [Sentence] { book.remarks.map(\.sentence) }
    /// Whether a command of hunt.yaml has used a Unix socket of the nodes outside the copy.
    package var hasSharedSocket: Bool { book.hasSharedSocket }

    var memberSettings: [NodeSettings] { members.map(settings) }

    /// The members that take writes, and those that take reads.
    package var writers: [NodeName] { members.filter { serves(plan.traits.rolesOfWrites, $0) } }
    package var readers: [NodeName] { readers(among: members) }

    package func readers(among nodes: some Sequence<NodeName>) -> [NodeName] {
        nodes.filter { serves(plan.traits.rolesOfReads, $0) }
    }

    private func serves(_ roles: Set<String>?, _ node: NodeName) -> Bool {
        RoleName.isChosen(cluster.role(of: node)?.name, by: roles)
    }

    /// Takes over who is in the cluster, and reads the ids that the hook `init` has printed since the last call.
    package func follow(_ roster: Roster) throws(SystemCallError) {
        // The newcomers of the previous life are gone, with their ids.
        if roster.newcomer == nil { nodes.removeAll { $0.name.number > roster.size } }
        try follow(members: roster.present, roles: roster.cast.ofNode)
        members = roster.members
    }

    /// Forgets the id of a node whose number a newcomer has taken.
    package func renew(_ name: NodeName) throws(SystemCallError) {
        for index in nodes.indices where nodes[index].name == name { nodes[index] = cluster.node(name) }
        processes.end(of: name)
        try follow(members: members)
    }

    /// Takes over the nodes that a cluster has, with their ids.
    package func follow(members: [NodeName], roles: [NodeName: NodeRole] = [:]) throws(SystemCallError) {
        cluster.rolesOfNodes.merge(roles) { _, new in new }
        self.members = members
        for node in Set(members).subtracting(nodes.map(\.name)).sorted().map(cluster.node) {
            nodes.append(node)
            try loopback.reserve(node.listeningPorts)
            book.apply(.added(node: node.name, ports: node.listeningPorts))
        }
        for (index, node) in nodes.enumerated() where node.awaitsID {
            if let found = try InitRecord(in: layout.nodePath(node.name)).read() { nodes[index].id = .known(found.id) }
        }
    }

    /// Sends a request to one node. A missing key is acknowledged without values.
    package func ask(
        _ operation: ClientOperation,
        key: String,
        at node: NodeName,
        in manner: ClientManner = ClientManner(),
        done: @escaping (NodeAnswer) -> Void
    ) {
        // The warm-up writes the first key, so an error for that key never means that the key is missing.
        let mayBeMissing = operation == .read && key != ClientRequest.key(1) && !plan.traits.usesClientProgram
        let missing = mayBeMissing ? missingKeyAnswer : nil
        let marking = { (answer: NodeAnswer) in
            var answer = answer
            answer.isMissingKey = missing?.resembles(answer) == true
            done(answer)
        }
        begin(marking) { [self] exchange in
            exchange.manner = manner
            plan.dialect.send(
                NodeRequest(operation: operation, key: key, node: settings(node)),
                from: self,
                for: exchange
            )
        }
    }

    /// Tries the nodes in order until one does not refuse, like a client that looks for the leader.
    ///
    /// - Parameter origin: the instant from which the call's times count.
    package func call(
        _ operation: ClientOperation,
        key: String,
        trying order: [NodeName],
        since origin: Instant,
        in manner: ClientManner = ClientManner(),
        done: @escaping (Call) -> Void
    ) {
        let began = MonotonicClock.now() - origin
        let sent = plan.dialect.operation(sentFor: operation, key: key)
        func attempt(_ order: [NodeName], refusal: (node: NodeName, answer: NodeAnswer)?) {
            let (node, rest) = (order[0], order.filter { $0 != order[0] })
            ask(operation, key: key, at: node, in: manner) { [unowned self] answer in
                note(answer, to: sent, key: key, at: node)
                // If all refuse, a node's own words say more than a closed port.
                let isTelling = answer.outcome != .refused || refusal?.answer.isFromNode != true
                let result = isTelling ? (node, answer) : refusal ?? (node, answer)
                if answer.outcome == .refused, !rest.isEmpty { return attempt(rest, refusal: result) }
                let time = began...MonotonicClock.now() - origin
                done(Call(sent, key: key, node: result.0.text, time: time, result.1))
            }
        }
        attempt(order, refusal: nil)
    }

    private func note(_ answer: NodeAnswer, to operation: ClientOperation, key: String, at node: NodeName) {
        failures[node, default: [:]][operation.name] =
            answer.isAcknowledged
            ? nil : Call(operation, key: key, node: node.text, time: .zero ... .zero, answer)
    }

    /// Returns the latest request of this kind at each node, if it has failed.
    package func failures(like operation: ClientOperation) -> [Call] {
        members.compactMap { failures[$0]?[operation.name] }
    }

    /// Sends requests to these nodes at the same time, and returns the calls by node.
    ///
    /// Each node gets its requests in turn, because a queue of them would outlast their timeout. It gets no more after one
    /// that has failed.
    package func callEverywhere(
        _ requests: (_ node: NodeName) -> [(ClientOperation, key: String)],
        among nodes: [NodeName],
        since origin: Instant,
        in manner: ClientManner = ClientManner(),
        done: @escaping ([Call]) -> Void
    ) {
        if nodes.isEmpty { return done([]) }
        var calls = nodes.map { _ in [Call]() }
        var busy = nodes.count
        func send(_ rest: ArraySlice<(ClientOperation, key: String)>, to index: Int) {
            guard let (operation, key) = rest.first else {
                busy -= 1
                if busy == 0 { done(calls.flatMap(\.self)) }
                return
            }
            call(operation, key: key, trying: [nodes[index]], since: origin, in: manner) {
                calls[index].append($0)
                send($0.isAcknowledged || $0.answer.isMissingKey ? rest.dropFirst() : [], to: index)
            }
        }
        for (index, node) in nodes.enumerated() { send(requests(node)[...], to: index) }
    }

    /// Reads keys at every node that takes reads, or at the given ones, and returns the calls by node, then by key.
    package func readEverywhere(
        _ keys: [String],
        among chosen: [NodeName]? = nil,
        since origin: Instant,
        in manner: ClientManner = ClientManner(),
        done: @escaping ([Call]) -> Void
    ) {
        let keys = plan.traits.readsKeys ? keys : [ClientRequest.key(1)]
        callEverywhere(
            { _ in keys.map { (.read, $0) } },
            among: chosen ?? readers,
            since: origin,
            in: manner,
            done: done
        )
    }

    /// Starts up to so many processes of `client` for each node, and waits until each has answered. Otherwise their
    /// starts would delay the requests of a story, and keep these from overlapping.
    package func startProcesses(_ wanted: Int, done: @escaping () -> Void) {
        let nodes = writers.flatMap { repeatElement($0, count: min(wanted, plan.traits.processesPerNode ?? 0)) }
        let operation = plan.traits.canRead ? ClientOperation.read : .write(OwnWrite.warmUp.value(0))
        callEverywhere({ _ in [(operation, ClientRequest.key(1))] }, among: nodes, since: .origin) { _ in done() }
    }

    /// Runs one of the operator's commands in hunt.yaml.
    package func perform(command name: String, at node: NodeName, done: @escaping (NodeAnswer) -> Void) {
        let request = NodeRequest(operation: .write(""), key: ClientRequest.key(1), node: settings(node))
        begin(done) { [self] exchange in
            DescribedDialect(write: plan.commands[name], read: nil, cas: nil).send(request, from: self, for: exchange)
        }
    }

    /// Returns the request of a call in one line, so that a user can try it by hand.
    package func text(of call: Call) -> Sentence {
        plan.dialect.text(of: call, at: nodes.first { $0.name.text == call.node } ?? nodes[0])
    }

    /// Runs the command of `keep`. The outcome is acknowledged for exit code 0, refused for any other, and unknown without one.
    package func check(with command: [String], history: [UInt8], done: @escaping (NodeAnswer) -> Void) {
        begin(done) { [self] exchange in
            let path = "\(layout.stateFolder)/hunt-history"
            do throws(SystemCallError) {
                try File.replace(path, with: history, isDurable: false)
            } catch {
                return exchange.finish(NodeAnswer(.unknown, "\(error)"))
            }
            let asked = readers.map(settings)
            let ports = asked.map { String($0.port(named: plan.traits.portOfReads)) }.joined(separator: " ")
            let variables = [
                "HUNT_HISTORY": path, "HUNT_PORTS": ports,
                "HUNT_HOSTS": asked.map(\.host).joined(separator: " "),
            ]
            run(command, variables, on: nil, timeout: WorkloadLimits.checkTime, exchange) { result in
                // With 126 and 127 a shell says that it could not run the program.
                guard case .code(let code) = result.status, code != 126, code != 127 else {
                    return NodeAnswer(.unknown, result.complaint ?? "")
                }
                return NodeAnswer(code == 0 ? .acknowledged : .refused, result.lines.last ?? "exit code \(code)")
            }
        }
    }

    /// Abandons all requests and kills their commands, and the processes of `client`. No `done` follows.
    package func cancelAll() {
        for exchange in exchanges.values { exchange.cancel() }
        failures = [:]
        processes.end()
        processes.replacesAfterFailure = false
    }

    private func settings(_ name: NodeName) -> NodeSettings {
        guard let node = nodes.first(where: { $0.name == name }) else { preconditionFailure("no \(name)") }
        return node
    }

    private func begin(_ done: @escaping (NodeAnswer) -> Void, start: @escaping (Exchange) -> Void) {
        let id = transport.takeID()
        let exchange = Exchange(loop: transport.loop, done: done)
        exchanges[id] = exchange
        exchange.atEnd { self.exchanges[id] = nil }
        exchange.after(.zero) { start(exchange) }
    }
}

extension NodeSettings {
    /// Returns the first port if the name is nil.
    func port(named name: String?) -> Int { namedPorts.first { $0.name == name }?.port ?? port }
}
