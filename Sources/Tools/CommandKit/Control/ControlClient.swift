import ClusterFiles
import ControlAPI
import HTTP1
import Posix
import Supervision

/// Sends requests to the daemon of a cluster, over one connection that is reopened when needed.
package final class ControlClient {
    /// Enough for the status of a full mesh of a thousand nodes.
    static let limits = HTTPLimits(bodyBytes: 64 << 20)

    package let layout: Layout
    package let waiter: DaemonWaiter
    private var connection: ControlConnection?

    /// Connects to the daemon.
    ///
    /// - Throws: ``ExitCode/noCluster`` if none is running.
    package init(_ layout: Layout, _ waiter: DaemonWaiter) throws(Failure) {
        self.layout = layout
        self.waiter = waiter
        connection = try ControlConnection(to: layout, limits: Self.limits, waiter)
    }

    /// Connects to the daemon of the cluster that the command line selects.
    package convenience init(_ invocation: Invocation) throws(Failure) {
        let layout = try invocation.layout()
        try self.init(layout, DaemonWaiter(invocation, layout))
    }

    /// Returns the cluster's status.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait until every node has reported its pool again; nil to use the last reports.
    ///   - measuring: whether the daemon may take the time to count bytes and to look for detached processes.
    package func status(syncingFor timeout: Duration? = nil, measuring: Bool = false) throws(Failure) -> ClusterStatus {
        let bytes = try statusDocument(syncingFor: timeout, measuring: measuring)
        return try Self.read(ClusterStatus(parsing: bytes))
    }

    /// Returns the status as the daemon sent it, without the final newline.
    package func statusDocument(syncingFor timeout: Duration? = nil, measuring: Bool = false) throws(Failure) -> [UInt8]
    {
        let lack: Sentence? = timeout.map { _ in "some nodes have not reported their transactions" }
        let call = APICall(.status) { $0.syncTimeout = timeout }
        // RFC 7240 defines this header field.
        try send(call, fields: measuring ? [] : [("Prefer", "return=minimal")])
        var bytes = try answer(lacking: lack)
        while bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
        return bytes
    }

    /// Starts nodes that are not running and creates missing ones; returns all of these.
    package func addNodes(_ request: AddNodes, _ mode: StartMode = .plain) throws(Failure) -> AffectedNodes {
        do {
            let call = APICall(.addNodes, body: request.json.bytes()) { $0.updates = mode == .update }
            let bytes = try self.request(call, lacking: "the nodes are not created")
            return try Self.read(AffectedNodes(parsing: bytes))
        } catch let error where error.exitCode == .usage {
            // The command line was right, but the cluster has no more numbers for nodes.
            throw error.exiting(with: .failed)
        }
    }

    /// Compares the cluster with its files.
    ///
    /// - Parameters:
    ///   - mode: the kind of start whose effect the comparison predicts.
    ///   - shell: the variables for cluster.yaml and the nodes; nil for those that the cluster has.
    package func compare(
        _ scope: ComparisonScope,
        for mode: StartMode = .plain,
        in shell: [String: String]? = CurrentProcess.environment()
    ) throws(Failure) -> Comparison {
        let call = APICall(.compare, body: ShellVariables(environment: shell).json.bytes()) {
            $0.isExact = mode == .update
            $0.comparesNodes = scope != .settings
            $0.findsPeerLists = scope == .nodesAndPeerLists
        }
        let bytes = try request(call)
        return try Self.read(Comparison(parsing: bytes))
    }

    /// Submits a transaction, and waits until it is stored.
    ///
    /// - Parameters:
    ///   - transaction: JSON, which is sent unchanged so that no number loses a digit.
    ///   - node: nil lets the daemon choose one.
    package func submit(_ transaction: [UInt8], to node: NodeName?) throws(Failure) -> Receipt {
        let bytes = try submit(transaction, with: .submit, to: node)
        return try Self.read(Receipt(FieldReader(parsing: bytes)))
    }

    /// Submits transactions of one line each, and returns their results in the same order.
    package func submit(batch: [[UInt8]], to node: NodeName?) throws(Failure) -> [Result<Receipt, APIError>] {
        let lines = Array(batch.joined(separator: [UInt8(ascii: "\n")]))
        let bytes = try submit(lines, with: .submitBatch, to: node)
        return try Self.read(BatchReceipt(parsing: bytes)).results
    }

    private func submit(_ body: [UInt8], with operation: Route.Operation, to node: NodeName?) throws(Failure) -> [UInt8]
    {
        let call = APICall(operation, body: body) { $0.node = node?.text }
        let receiver = node.map(Sentence.node) ?? "the node"
        return try request(call, lacking: "\(receiver) has not confirmed the transaction")
    }

    /// Replaces the faults, and returns the new ones as soon as they apply to all links. Throws if somebody has changed the
    /// faults since they were read.
    package func setFaults(_ faults: Faults) throws(Failure) -> Faults {
        let bytes = try request(APICall(.setFaults, body: faults.json.bytes()))
        return try Self.read(Faults(parsing: bytes))
    }

    /// Ends all faults of links and nodes, releases all traps, and returns the faults of links that then hold.
    package func heal() throws(Failure) -> Faults {
        let bytes = try request(APICall(.heal))
        return try Self.read(Faults(parsing: bytes))
    }

    /// Returns the latest attempts to connect to another node that have failed.
    package func failedDials() throws(Failure) -> [FailedDial] {
        let bytes = try request(APICall(.failedDials))
        return try Self.read(FailedDials(parsing: bytes)).dials
    }

    /// Returns nil if the node has no token.
    package func credentials(of node: NodeName) throws(Failure) -> NodeCredentials? {
        let surroundings = try surroundings(of: node)
        return try reporting(NodeCredentials(surroundings))
    }

    /// Returns the folder and the variables of a node's program.
    package func surroundings(of node: NodeName) throws(Failure) -> NodeSurroundings {
        let bytes = try request(APICall(.environment, on: node))
        return try Self.read(NodeSurroundings(parsing: bytes))
    }

    /// Returns the address of the page that shows the mesh.
    package func pageAddress() throws(Failure) -> PageAddress {
        let bytes = try request(APICall(.page))
        return try Self.read(PageAddress(parsing: bytes))
    }

    /// Restores an entry of the bin. Returns the nodes that the daemon starts, without waiting until they are ready.
    package func undelete(_ entry: Int?, shell: [String: String]?) throws(Failure) -> AffectedNodes {
        let body = shell.map { ShellVariables(environment: $0).json.bytes() } ?? []
        let call = APICall(.undelete, body: body) { $0.binEntry = entry }
        let bytes = try request(call, lacking: "the nodes in the way have not exited")
        return try Self.read(AffectedNodes(parsing: bytes))
    }

    /// Stops every node, then the daemon; returns when the daemon has exited.
    ///
    /// - Parameter meanwhile: runs while the nodes stop, with a descriptor that gets readable when the daemon exits.
    package func shutDown(keep: Bool, withVolumes: Bool = false, meanwhile: (Int32) -> Void = { _ in }) throws(Failure)
        -> DownResult
    {
        let daemon = try daemon()
        let call = APICall(.down, body: DownRequest(keep: keep).json.bytes()) { $0.erasesVolumes = withVolumes }
        try send(call)
        switch daemon {
        case .some(let process): meanwhile(process.descriptor.rawValue)
        case .none: break
        }
        let bytes = try answer(lacking: "some nodes have not exited")
        let result = try Self.read(DownResult(parsing: bytes))
        if let daemon { try waiter.wait(for: [daemon.descriptor.rawValue], of: daemon.pid) }
        // NFS and FUSE keep deleted files under other names while they are open, so the daemon could not do this.
        if !keep { StateFolder.removeIfUnused(layout) }
        return result
    }

    /// Returns the daemon's process; nil if it has exited.
    package func daemon() throws(Failure) -> ProcessHandle? {
        guard let connection else { return nil }
        return try reporting(connection.daemon())
    }

    /// Sends a request, and returns the body of its response. ``answer(lacking:)`` explains `lack`.
    @discardableResult
    package func request(_ call: APICall, lacking lack: Sentence? = nil) throws(Failure) -> [UInt8] {
        try send(call)
        return try answer(lacking: lack)
    }

    /// Sends a request; ``answer(lacking:)`` then waits until it is carried out.
    private func send(_ call: APICall, fields: [(String, String)] = []) throws(Failure) {
        if connection?.isClosed != false {
            connection = try ControlConnection(to: layout, limits: Self.limits, waiter)
        }
        guard let connection else { throw .disconnected(layout) }
        try connection.send(call, fields: fields)
    }

    /// Waits for the response, and returns its body.
    ///
    /// - Parameter lack: what is missing until the daemon responds; nil if it should respond at once.
    /// - Throws: the daemon's error, or ``ExitCode/timedOut``.
    private func answer(lacking lack: Sentence? = nil) throws(Failure) -> [UInt8] {
        guard let connection else { throw .disconnected(layout) }
        // After half a response the connection cannot be used again.
        self.connection = nil
        var head: HTTPResponseHead?
        var answer: [UInt8] = []
        while true {
            switch try connection.next(lacking: lack) {
            case .head(let next): head = next
            case .body(let bytes): answer += bytes
            case .end:
                guard let head, head.status >= 200 else { continue }
                if head.keepsAlive { self.connection = connection }
                if head.status >= 300 { throw ControlClient.failure(head, answer) }
                return answer
            }
        }
    }

    /// Returns the failure that an error response stands for.
    static func failure(_ head: HTTPResponseHead, _ answer: [UInt8]) -> Failure {
        guard let error = try? APIError(parsing: answer) else {
            let text = String(decoding: answer, as: UTF8.self).split(separator: "\n").first.map { ": \($0)" } ?? ""
            return Failure(.failed, "the daemon answered \(head.status) \(head.reason)\(text)")
        }
        return Failure(error)
    }

    /// Parses a document from the daemon.
    package static func read<Document>(_ parse: @autoclosure () throws(DocumentError) -> Document) throws(Failure)
        -> Document
    {
        do {
            return try parse()
        } catch {
            throw Failure(.failed, "cannot parse the daemon's response: \(error)")
        }
    }
}
