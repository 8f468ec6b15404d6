import ClusterConfig
import ClusterFiles
import ControlAPI
import Daemon
import Glibc
import HTTP1
import PageFiles
import Posix
import Transport

// The daemon serves the page on a TCP port, where other users and other sites' pages can reach it, too.
//
//     PageListener      chooses the port, serves the files, and passes permitted API requests back to ControlServer
//     PageRules         decides about each request from its host, origin, key and cookie; makes no system calls
//     PagePass          lets an open page continue with the next daemon, which has another key
//     BorrowedPort      moves the page when a node of another cluster needs its port
//     HostEnvironment   detects a container or a codespace, which changes the address for the browser

/// The listener for browsers: serves the page that shows the mesh, by default on the loopback only.
///
/// The page uses the same control API as the commands, by the rules of ``PageRules``. Whatever goes wrong here, the mesh
/// works without the page.
final class PageListener {
    /// A browser opens up to six connections.
    private static let maxConnections = 64
    /// How many messages a second the nodes report one by one for a page. The page could not draw more, and each report
    /// costs the nodes time.
    static let messagesPerSecond = 5_000
    /// How many ports are tried from the base port downwards.
    private static let maxPorts = 100
    private static let plainText = [("Content-Type", "text/plain; charset=utf-8")]

    let listener = Listener(maxConnections: maxConnections)
    /// Nil if there is no page.
    private(set) var address: PageRecord?
    /// Why there is no page, or why it has another port than the configured one.
    private(set) var note: String? = "its daemon only stops the nodes"

    /// Called with the new address and the reason when the page has left its port to a node.
    var moved: (PageRecord?, String) -> Void = { _, _ in }
    private var borrowed: BorrowedPort?
    /// The configured access, with the origins that lead to the current port.
    private var access = PageAccess()
    private let layout: Layout
    private var directory: String { layout.directory }
    private var pass: PagePass?

    init(_ layout: Layout) {
        self.layout = layout
    }

    /// Listens on the configured port, or on another one that is free and no node's.
    ///
    /// - Parameter last: the address that the page had under the last daemon.
    func open(_ plan: ClusterPlan, last: PageRecord?, on transport: Transport) {
        transport.stopListening(at: listener)
        borrowed.take()?.cancel()
        address = nil
        guard let wanted = plan.pagePort else {
            note = "`ui` is off in the configuration"
            return
        }
        note = nil
        let ports = Self.ports(wanted, last: last.map { Int($0.port) }, nodes: plan.nodePorts)
        open(onOneOf: ports, key: last?.key ?? PageRecord.makeKey(), plan, transport)
        // A port that the user has chosen for the page stays the page's.
        if let port = address?.port, wanted == plan.basePort || port != wanted { borrow(port, plan, transport) }
    }

    private func open(onOneOf ports: [UInt16], key: String, _ plan: ClusterPlan, _ transport: Transport) {
        for port in ports {
            do throws(SystemCallError) {
                let port = try listen(on: port, plan.pageAccess.listen, transport)
                address = PageRecord(port: port, key: key)
                access = plan.pageAccess
                // The origins lead to the configured port. Whoever has taken that port must not get the key.
                if Int(port) != plan.pagePort { access.origins = [] }
                if let origin = HostEnvironment.codespaceOrigin(port: port) { access.origins.append(origin) }
                readPass()
                return
            } catch {
                transport.stopListening(at: listener)
                note = note ?? (error.code == EADDRINUSE ? "port \(port) is taken" : "\(error)")
            }
        }
        DaemonLog.write("no port is free for the page: \(note ?? "")")
    }

    private func borrow(_ port: UInt16, _ plan: ClusterPlan, _ transport: Transport) {
        DaemonLog.noting {
            borrowed = try BorrowedPort(port, loop: transport.loop) { [unowned self, unowned transport] in
                transport.stopListening(at: listener)
                let reason = "a node of another cluster needs port \(port), which the page was using"
                (address, note) = (nil, reason)
                // The ports below are that cluster's, too, so the system picks one. An open page sends its key to
                // whoever has the old port next, so the key changes.
                open(onOneOf: Array(repeating: 0, count: Self.maxPorts), key: PageRecord.makeKey(), plan, transport)
                moved(address, reason)
            }
        }
    }

    /// Returns the ports to try, in this order: the configured one, the last one, then from the base port downwards,
    /// where no node can be.
    static func ports(_ wanted: Int, last: Int?, nodes: ClosedRange<Int>) -> [UInt16] {
        let below = (max(1, nodes.lowerBound - maxPorts)..<nodes.lowerBound).reversed()
        return ([wanted, last].compactMap(\.self) + below).filter { !nodes.contains($0) }.map { UInt16($0) }
    }

    /// Listens with IPv4 and IPv6: on the one that is left out, another user could pass off a page as this one.
    ///
    /// - Returns: the port, which the system picks if it is 0.
    private func listen(on port: UInt16, _ addresses: PageAccess.Addresses, _ transport: Transport)
        throws(SystemCallError) -> UInt16
    {
        var port = port
        var missing: SystemCallError?
        var count = 0
        for host in addresses.hosts {
            do throws(SystemCallError) {
                let address = try transport.listen(on: host(port), at: listener)
                port = address.port ?? port
                count += 1
            } catch let error where [EADDRNOTAVAIL, EAFNOSUPPORT].contains(error.code) {
                // The machine lacks IPv4 or IPv6.
                missing = error
            }
        }
        if count == 0, let missing { throw missing }
        // Some sandboxes hide the owner of a socket. There the key alone protects the page.
        if transport.canTellUsers { listener.refusal = { [unowned self] in refusal(of: $0) } }
        return port
    }

    /// Keeps other users out of a local page. A proxy or another machine hides the user, so there the key alone counts.
    private func refusal(of client: borrowing FileDescriptor) -> String? {
        guard access.isLocal, !client.hasOwnClient else { return nil }
        return "this connection comes from another user than the cluster's, perhaps from a proxy. "
            + PageRules.advice("SCHEME://HOST:PORT")
    }

    private func readPass() {
        pass = nil
        // A page that other machines can reach gets no pass. Only its key protects it, so access must end with `down`.
        guard access.isLocal else { return }
        DaemonLog.noting {
            guard let address, let secret = try PageSecret.read() else { return }
            pass = PagePass(secret: secret, directory: directory, address: address)
        }
    }

    /// The answer to `GET /v1/ui`.
    var document: PageAddress {
        guard let address else { return PageAddress(url: nil, note: note) }
        let origin = access.origins.first ?? "http://localhost:\(address.port)"
        let advice = "behind `docker run -p`, the page needs `ui: {listen: all}` in cluster.yaml"
        let isEnclosed = access.isLocal && HostEnvironment.isContainer
        return PageAddress(url: "\(origin)/#\(address.key)", note: note, advice: isEnclosed ? advice : nil)
    }

    // MARK: Requests

    /// Answers requests for files and sessions. Returns whether the request is one for the control API, and allowed.
    func passes(_ request: IncomingRequest, _ reply: Reply) throws(RequestRefusal) -> Bool {
        do {
            return try serve(request, reply)
        } catch {
            // A browser that navigates here shows the answer to a person.
            guard request.head.fields.containsToken("text/html", in: "Accept") else { throw error }
            let fields = Self.plainText + error.fields
            reply.respond(error.error.code.status, fields, Array("\(error.error)\n".utf8))
            return false
        }
    }

    private func serve(_ request: IncomingRequest, _ reply: Reply) throws(RequestRefusal) -> Bool {
        guard let address else { throw RequestRefusal(.notFound, "there is no page") }
        let rules = PageRules(key: address.key, access: access, ticket: pass?.ticket)
        switch try rules.decide(on: request.head, body: request.body) {
        case .api:
            return true
        case .pass:
            DaemonLog.noting { try PageSecret.createIfMissing() }
            readPass()
            reply.respond(200, Self.plainText, Array((pass?.grant ?? "").utf8))
        case .proof:
            reply.respond(200, Self.plainText, Array((pass?.proof(for: request.body) ?? "").utf8))
        case .mask:
            let secrets = Secrets()
            secrets.add(fromRunning: layout)
            guard let masked = try? secrets.masked(json: request.body) else {
                throw RequestRefusal(.badRequest, "the body is not JSON")
            }
            reply.respond(200, Self.plainText, masked)
        case .session(let cookie):
            reply.respond(204, [("Set-Cookie", cookie)], [])
        case .file(SavedPage.name):
            let fields = [("Content-Type", "text/html; charset=utf-8")] + PageRules.fieldsOfFiles
            reply.respond(200, fields, SavedPage.template)
        case .file(let name):
            guard let file = PageFile.named(name) else { throw RequestRefusal(.notFound, "there is no file \(name)") }
            reply.respond(200, [("Content-Type", file.contentType)] + PageRules.fieldsOfFiles, Array(file.text.utf8))
        }
        return false
    }
}

extension PageAccess.Addresses {
    /// The address with a given port, for IPv4 and for IPv6.
    fileprivate var hosts: [(UInt16) -> SocketAddress] {
        switch self {
        case .loopback: [SocketAddress.loopbackIPv4, SocketAddress.loopbackIPv6]
        case .all: [{ .ipv4(0, port: $0) }, { .ipv6(high: 0, low: 0, port: $0) }]
        }
    }
}

extension ClusterPlan {
    /// The ports that nodes have or could get.
    fileprivate var nodePorts: ClosedRange<Int> {
        basePort + nodeNumbers.lowerBound...basePort + nodeNumbers.upperBound
    }
}
