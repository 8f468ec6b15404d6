import Posix

// With `run --client-faults`, the command joins the network like a node, under the name `NodeName.client`.
//
//     ClientLink          is part of TestCalls, and hands the command's socket to the daemon at each dial and datagram
//     ClientLinkRequest   travels with the socket
//     ClientGate          in the daemon, treats the request like a node's call
//
// The daemon cannot answer the command's calls itself: under Yama, only an ancestor may take a process's sockets.

/// Asks a copy's daemon to carry the traffic of a test.
final class ClientLink {
    private static let maxAncestors = 32
    private static let ownExecutable = try? Directory.linkTarget("/proc/self/exe")
    private static let ownFilters = SystemCallFilters.count(of: CurrentProcess.pid) ?? 0

    private let directory: String
    private let book: SocketBook

    init(toCopyIn directory: String, _ book: SocketBook) {
        self.directory = directory
        self.book = book
    }

    /// Sends a request to the daemon. Returns nil if the daemon does not handle it, so that the caller has to.
    func ask(_ request: ClientLinkRequest, on socket: borrowing FileDescriptor, for call: InterceptedCall)
        -> ClientLinkRequest
        .Answer?
    {
        if Self.isOfVerb(call.thread) { return nil }
        do {
            let daemon = try LocalService(connectingTo: ClientLinkRequest.service(ofCopyIn: directory))
            try daemon.send(request.bytes, with: [socket.rawValue])
            return try ClientLinkRequest.Answer?(decodingText: try daemon.receive()?.packet ?? [])
        } catch {
            book.remark(
                "network faults were not applied to some of the client's traffic, because the daemon did not answer",
                on: []
            )
            return nil
        }
    }

    /// Returns whether a thread belongs to a `supervisor` that the test has started, or to a descendant of one.
    private static func isOfVerb(_ thread: Int32) -> Bool {
        var pid = thread
        for _ in 0..<maxAncestors {
            // `run` itself is the first ancestor without the test's filter.
            guard SystemCallFilters.count(of: pid) ?? 0 > ownFilters else { return false }
            if (try? Directory.linkTarget("/proc/\(pid)/exe")) == ownExecutable { return true }
            pid = (try? ProcessStat.read(pid: pid))?.parent ?? 0
        }
        return false
    }
}
