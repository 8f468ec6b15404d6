import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Posix
import Supervision
import WireCalls

/// Keeps a test from the user's own cluster: has ``TestCalls`` translate its addresses, or else refuses to start it.
final class TestNetwork {
    static let direct = CommandOption(
        "direct",
        "do not redirect COMMAND's connections. If COMMAND connects to a node's usual address, such as "
            + "localhost:4001, it then reaches your real cluster instead of the temporary one"
    )
    static let clientFaults = CommandOption(
        "client-faults",
        "allow network faults between the nodes and the command, which is then called `client`"
    )
    /// Larger files are data, and no place for a hard-coded port.
    private static let maxSearchedBytes = 256 << 10

    /// How long the copy's daemon and the process that answers the test's calls may take to answer.
    private static let answerTimeout: Duration = .seconds(5)

    private let mesh: TemporaryMesh
    private let original: Layout
    private let plan: ClusterPlan
    private let resizedPlan: ClusterPlan
    private let arguments: ParsedArguments
    /// The copy counts as long as this connection is open.
    private var offer: LocalService?
    /// The copy, if another process answers the test's calls.
    private var offeredCopy: TestedCopy?
    /// What may explain any failed test from now on.
    private var doubts: [String] = []

    /// - Parameters:
    ///   - plan: that of the user's own cluster.
    ///   - resized: the same plan with the copy's number of nodes, in which a node number may have another role.
    init(
        of mesh: TemporaryMesh,
        beside original: Layout,
        _ plan: ClusterPlan,
        resized: ClusterPlan,
        _ arguments: ParsedArguments
    ) {
        self.mesh = mesh
        self.original = original
        self.plan = plan
        resizedPlan = resized
        self.arguments = arguments
    }

    /// Returns whether the command is to be the cluster's client, and throws if it cannot.
    static func wantsClient(for plan: ClusterPlan, _ invocation: Invocation) throws(Failure) -> Bool {
        guard invocation.arguments.has(clientFaults) else { return false }
        if invocation.arguments.has(direct) {
            throw .usage(
                "--client-faults has to intercept the command's calls; leave out --direct",
                of: invocation.verb
            )
        }
        if plan.roleNames.contains(NodeName.client.text) {
            throw Failure(.configuration, "--client-faults needs the name `client`; rename that role in cluster.yaml")
        }
        guard plan.carrier.hasConnections else {
            throw Failure(.configuration, "these nodes have no sockets; leave out --client-faults")
        }
        return true
    }

    /// Returns nil if the test's calls need not, may not or cannot be intercepted. Built-in nodes on free ports announce
    /// only actual addresses.
    func testedCopy(_ status: ClusterStatus) -> TestedCopy? {
        let hasClient = mesh.enclosure.hasClient
        guard !arguments.has(Self.direct), mesh.obstacle == nil,
            hasClient || plan.runsOwnPrograms || mesh.translatesPorts || plan.publishesPorts
        else {
            return nil
        }
        var loopback = mesh.loopback
        // The daemon has chosen the addresses of separate hosts.
        if plan.hosts == .separate, let host = status.nodes.first?.host,
            case .ipv4(let address, _) = SocketAddress(literal: host, port: 0)
        {
            loopback = Loopback(hosts: HostBlock(base: address))
        }
        var copy = TestedCopy(
            loopback,
            in: mesh.layout.directory,
            of: original.directory,
            translatesPorts: mesh.translatesPorts
        )
        copy.movedPorts = movedPorts
        copy.seal = mesh.enclosure.seal
        copy.signalGuard = plan.signalGuard
        if hasClient { copy.clientOf = mesh.layout.directory }
        return copy
    }

    private var movedPorts: [Int: Int] {
        let pairs = mesh.plan.nodeNames.flatMap {
            zip(resizedPlan.node($0).listeningPorts, mesh.node($0).listeningPorts)
        }
        // The free ports may overlap with the usual ones, and then mean what the copy's nodes say.
        let own = Set(pairs.map(\.1))
        return Dictionary(pairs.filter { !own.contains($0.0) }) { first, _ in first }
    }

    /// Returns what may explain a failed test that was not led to the copy; nil if it was, or if no program is the user's.
    func noteOnAddresses(_ status: ClusterStatus) -> String? {
        guard plan.runsOwnPrograms || plan.publishesPorts, testedCopy(status) == nil else { return nil }
        return
            "the addresses that the nodes have under `up` did not lead to the copy; SUPERVISOR_NODES has those that do"
    }

    /// Prepares this process to answer the calls of a command; nil if they are not to be intercepted.
    func intercept(_ request: inout SpawnRequest, _ status: ClusterStatus) throws(SystemCallError)
        -> GuardedCommand.Interception?
    {
        guard let copy = testedCopy(status) else { return nil }
        let name = Self.newName()
        let calls = try Self.newCalls(at: name)
        offer = try TestCalls.offer(copy, at: name)
        request.environment[OutsideStarter.variable] = name
        if plan.hosts == .separate { request.environment.merge(NameService.environment) { own, _ in own } }
        return GuardedCommand.Interception(
            begin: { () throws(SystemCallError) in try TestCalls.interceptThisProcess(at: name) },
            serve: calls.serve,
            starter: try OutsideStarter(at: name)
        )
    }

    /// Has the calls of a program that outlives this one translated for the copy, and returns the name of the process that
    /// answers them.
    ///
    /// - Parameter known: that name; nil to start such a process.
    func offer(_ copy: TestedCopy, at known: String?) throws(SystemCallError) -> String {
        let name = if let known { known } else { try Self.startAnswering() }
        let connection = try TestCalls.offer(copy, at: name)
        guard try connection.receive() != nil else { throw .damaged("the answer of \(name)") }
        offer = consume connection
        offeredCopy = copy
        return name
    }

    private static func startAnswering() throws(SystemCallError) -> String {
        let name = newName()
        let calls = try Self.newCalls(at: name)
        try CurrentProcess.detach(keeping: calls.rawValue) {
            // This process has no output. After an error its socket closes, and the test's calls fail.
            try? CurrentProcess.rename(TestCalls.processName)
            guard (try? OutsideStarter(at: name).fork()) != nil else { return }
            try? calls.serve()
        }
        return name
    }

    private static func newCalls(at name: String) throws(SystemCallError) -> TestCalls {
        try TestCalls(at: name) { thread, directory in
            let layout = Layout(directory: directory)
            let console = Console(environment: [:], arguments: ParsedArguments())
            let waiter = DaemonWaiter(layout, console, until: MonotonicClock.now() + answerTimeout)
            do throws(Failure) {
                try ControlClient(layout, waiter).request(APICall(.releaseGuard) { $0.thread = thread })
                return nil
            } catch {
                return error.message.plain
            }
        }
    }

    private static func newName() -> String { "supervisor-test-" + String(UInt64.random(in: .min ... .max), radix: 36) }

    /// Returns what the user has to know about the test's calls since the last time.
    func takeRemarks(hasFailed: Bool) -> [String] {
        var remarks: [String] = []
        // The other process may not have woken since the test's last write. If it has exited, it has no more remarks.
        var awaitsAnswer = offeredCopy.flatMap { try? offer?.send($0.encoded.bytes()) } != nil
        let deadline = MonotonicClock.now() + Self.answerTimeout
        while let number = offer?.socket.rawValue,
            (try? Readable.wait(for: [number], until: awaitsAnswer ? deadline : .origin)) == true,
            let packet = try? offer?.receive()?.packet
        {
            if packet == [0] {
                awaitsAnswer = false
            } else if packet.first == TestCalls.doubtMark {
                doubts.append(String(decoding: packet.dropFirst(), as: UTF8.self))
            } else {
                remarks.append(String(decoding: packet, as: UTF8.self))
            }
        }
        return remarks.distinct + (hasFailed ? doubts : [])
    }

    // MARK: Without interception

    /// Returns nil if a test whose addresses are not translated may run all the same.
    func refusal(because obstacle: String) -> Failure? {
        guard !arguments.has(Self.direct), plan.hosts == .shared || plan.publishesPorts, isOwnClusterRunning, let danger
        else { return nil }
        return Failure(
            .failed,
            "a test could change your running cluster in \(original.directory), because \(danger)\n"
                + "Addresses cannot be translated here: \(obstacle)",
            advice: "Stop your cluster first: supervisor down --keep\n"
                + "If your program takes all ports from cluster.yaml, add --free-ports; to take the risk, add --direct"
        )
    }

    private var ports: Set<Int> {
        Set(plan.nodeNames.map(plan.node).flatMap { $0.listeningPorts + $0.published.keys })
    }

    /// Nodes outlive a daemon that was killed.
    private var isOwnClusterRunning: Bool {
        if original.runningDaemon != nil { return true }
        let addresses = original.hasRecord ? ports.flatMap { SocketAddress.loopbacks(port: UInt16(clamping: $0)) } : []
        return addresses.contains { address in
            [IPProtocol.tcp, .udp].contains { (try? TCPSocket.inode(serving: address, $0)) != nil }
        }
    }

    /// How a test may learn of a port of the user's cluster; nil if nothing points to that.
    private var danger: String? {
        if plan.publishesPorts { return "the ports of `publish` lead there" }
        if mesh.translatesPorts { return "the copy's nodes announce the same ports" }
        guard plan.runsOwnPrograms, !arguments.has(TemporaryMesh.freePorts) else { return nil }
        // A program may add its number to the base port.
        let wanted = ports.union([plan.basePort]).subtracting([mesh.plan.basePort])
        for folder in [mesh.layout.directory] + mesh.plan.templateFolders {
            for (path, _) in mesh.files(in: folder) where !path.hasSuffix(".md") {
                // The daemon and the nodes may have started, and their files are full of numbers.
                let name = String(path.dropFirst(folder.count + 1))
                guard !CopyContents.isClustersOwn(String(name.prefix { $0 != "/" })),
                    let text = try? File.read(path, limitInBytes: Self.maxSearchedBytes), !text.contains(0),
                    let port = Self.numbers(in: text).first(where: wanted.contains)
                else { continue }
                return "\(name) contains its port \(port)"
            }
        }
        return nil
    }

    private static func numbers(in text: [UInt8]) -> [Int] {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return text.split { !digits.contains($0) }.compactMap { Int(String(decoding: $0, as: UTF8.self)) }
    }
}
