import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls

/// Runs a command with the network of a node that has a host of its own: `localhost` is that node, and the names of the
/// others resolve. Without this, `exec 1 redis-cli` would talk to the machine's own Redis.
///
/// In the copy of `run`, the view translates ports as for the nodes. In a cluster with power cuts, it also passes on
/// the command's syncs, and for a node with a signal guard its attempts to attach a debugger.
struct NodeView {
    private let node: NodeName
    private let book: SocketBook
    private let observers: CommandCalls.Observers

    var hasOwnHost: Bool { !book.loopback.isPlain }

    /// Returns nil if none of the command's calls has to be intercepted.
    init?(of name: NodeName, in status: ClusterStatus, _ enclosure: Enclosure?, _ observers: CommandCalls.Observers) {
        guard let own = status.nodes.first(where: { $0.name == name }) else { return nil }
        let copy = enclosure.flatMap { Loopback.Copy(in: $0, directory: status.directory) }
        node = own.name
        self.observers = observers
        let aliases = RecordedAliases(of: Layout(directory: status.directory))
        guard let host = SocketAddress(literal: own.host, port: 0), !host.isLocalhost, case .ipv4(let address, _) = host
        else {
            if observers.kinds.isEmpty, copy == nil { return nil }
            book = SocketBook(Loopback(copy: copy), aliases: aliases)
            book.visitedSeal = enclosure?.seal
            return
        }
        book = SocketBook(Loopback(hosts: HostBlock(base: address)), aliases: aliases)
        book.visitedSeal = enclosure?.seal
        for node in status.nodes {
            book.apply(.added(node: node.name, ports: [node.port] + node.ports.values))
            for binding in (node.listens ?? []).compactMap({ Self.binding($0, of: node.name) }) {
                book.apply(.bound(binding))
            }
        }
    }

    private static func binding(_ socket: ListeningSocket, of node: NodeName) -> Binding? {
        guard let transport = IPProtocol(rawValue: socket.transport),
            let published = SocketAddress(literal: socket.host, port: UInt16(clamping: socket.port))
        else { return nil }
        let actual = socket.actual.flatMap(SocketAddress.init(literalWithPort:)) ?? published
        return Binding(node: node, transport, asked: published, actual: actual, origin: .program, inode: 0)
    }

    /// Runs the command as a child, because this process has to answer its calls.
    ///
    /// - Returns: its exit code, or why it has not started.
    func run(_ request: SpawnRequest) throws(SystemCallError) -> Result<Int32, SpawnError> {
        var request = request
        (request.input, request.output, request.standing) = (0, .descriptors(output: 1, error: 2), .member)
        let loop = try EventLoop()
        var (child, code): (ChildExitSource?, Int32) = (nil, 1)
        var hasCallers = true
        // The terminal sends the first two to the command, too.
        _ = try SignalSource([.interrupt, .quit, .terminate, .hangUp], loop: loop) { signal in
            if signal == .terminate || signal == .hangUp { _ = try? child?.process.send(signal) }
        }
        let process: ProcessHandle
        do {
            process = try CommandCalls.spawn(request, on: node, book, loop, observers) {
                hasCallers = false
            }
        } catch {
            return .failure(error)
        }
        child = try ChildExitSource(process, loop: loop) { status in
            if case .code(let own) = status { code = Int32(own) }
            if case .signal(let signal) = status { code = 128 + signal.rawValue }
            loop.stop()
        }
        try loop.run()
        if hasCallers, observers.syncs != nil {
            // The command may have left processes in the background, whose syncs would fail if nobody answered.
            try CurrentProcess.continueInBackground(exitingWith: code)
            while hasCallers { try loop.turn() }
        }
        return .success(code)
    }
}
