import ClusterFiles
import CommandKit
import ControlAPI
import Glibc
import HTTP1
import JSON
import Posix
import Transport
import WebSocket
import Workload

/// Serves the folder `store` on the loopback, to this user and for reading only.
final class ResultsServer: ConnectionDelegate {
    private static let port = CommandOption(
        "port",
        letter: "p",
        value: "N",
        "for `serve`: the port to listen on, or 0 for any free port (default: 8080)"
    )
    private static let host = CommandOption(
        "host",
        letter: "b",
        value: "NAME",
        "for `serve`: the host to listen on; only localhost is allowed"
    )
    static let options = [port, host]

    /// A browser opens up to six connections.
    private static let maxConnections = 64
    private static let ownHosts = ["localhost", "127.0.0.1", "[::1]", "::1"]
    private static let html = "text/html; charset=utf-8"
    /// Maelstrom's own tests have pictures. All other files go out as plain text.
    private static let types = ["html": html, "svg": "image/svg+xml", "png": "image/png"]

    private let invocation: Invocation
    private let store: String

    init(_ invocation: Invocation) throws(Failure) {
        if let word = invocation.arguments.operands.dropFirst().first {
            throw .usage("unexpected argument \"\(word)\"", of: invocation.verb)
        }
        if let host = invocation.arguments[Self.host], !Self.ownHosts.contains(host) {
            throw Failure(
                .usage,
                "`maelstrom serve` listens only on localhost, not on \(host)",
                advice: "Leave out --host. From another machine, forward the port with ssh -L"
            )
        }
        self.invocation = invocation
        store = Directory.resolved(try invocation.exactLayout().path(of: "store"))
    }

    /// Serves until Ctrl-C or `--timeout`.
    func run() throws(Failure) {
        let loop = try HuntLoop(until: invocation.deadline)
        loop.transport.delegate = self
        let url = "http://localhost:\(try listen(loop.transport))/"
        let document: JSONValue = ["url": .string(url), "store": .string(store)]
        if invocation.wantsJSON { try invocation.console.print(document) } else { try invocation.console.print(url) }
        invocation.console.note("serving the tests in \(store); stop with Ctrl-C")
        do throws(Failure) {
            while true { try loop.turn() }
        } catch {
            guard error.exitCode == .timedOut else { throw error }
            invocation.noteEndOfFollowing()
        }
    }

    private func listen(_ transport: Transport) throws(Failure) -> UInt16 {
        let wanted = try invocation.arguments.number(Self.port, in: 0...65_535, of: invocation.verb) ?? 8080
        let listener = Listener(maxConnections: Self.maxConnections)
        let port: UInt16
        do {
            port = try transport.listen(onLoopbacks: UInt16(wanted), at: listener)
        } catch {
            let problem = error.code == EADDRINUSE ? "port \(wanted) is taken" : "\(error)"
            throw Failure(
                .failed,
                Sentence(problem),
                advice: "Name another port with --port, or any free one with --port 0"
            )
        }
        if transport.canTellUsers {
            listener.refusal = { $0.hasOwnClient ? nil : "these tests belong to another user" }
        } else {
            invocation.console.note("this machine hides the owners of sockets, so its other users can read the tests")
        }
        return port
    }

    // MARK: Requests

    func received(_ request: IncomingRequest, on connection: Connection) {
        do {
            connection.respond(try answer(request.head))
        } catch {
            connection.respond(response(error.isNoSuchPath ? 404 : 500, "\(error)\n".utf8))
        }
    }

    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {}
    func ended(_ connection: Connection, _ end: ConnectionEnd) {}

    private func answer(_ request: HTTPRequestHead) throws(SystemCallError) -> HTTPResponse {
        // Another host name comes from a web site that has pointed its name at this machine.
        let host = request.fields["Host"]?.lowercased() ?? ""
        guard Self.ownHosts.contains(where: { host == $0 || host.hasPrefix("\($0):") }) else {
            return response(403, "the tests are served only at localhost\n".utf8)
        }
        guard ["GET", "HEAD"].contains(request.method) else { return response(405, "the tests are read-only\n".utf8) }
        let (path, pages) = (request.path ?? "", ResultsPage(store: store))
        if path == "/" { return response(200, try pages.list().utf8, type: Self.html) }
        guard let file = file(at: path) else { return response(404, "the store has no such file\n".utf8) }
        if try FileInfo(at: file).kind == .folder {
            return response(200, try pages.folder(String(file.dropFirst(store.count + 1))).utf8, type: Self.html)
        }
        let type = file.split(separator: ".").last.flatMap { Self.types[String($0)] }
        return response(200, try File.read(file, limitInBytes: SavedTest.maxFileBytes), type: type)
    }

    /// Returns the canonical path for an address; nil if nothing is there, or if `..` or a link leads out of the store.
    private func file(at path: String) -> String? {
        guard path.hasPrefix(ResultsPage.filesPrefix), !path.utf8.contains(0),
            let file = try? Directory.canonicalPath("\(store)/\(path.trimmingPrefix(ResultsPage.filesPrefix))")
        else { return nil }
        return file.isWithin(store) ? file : nil
    }

    private func response(_ status: Int, _ body: some Sequence<UInt8>, type: String? = nil) -> HTTPResponse {
        let fields = [
            ("Content-Type", type ?? "text/plain; charset=utf-8"), ("X-Content-Type-Options", "nosniff"),
            ("Cross-Origin-Resource-Policy", "same-origin"), ("Cache-Control", "no-store"), ("Allow", "GET, HEAD"),
        ]
        return HTTPResponse(status: status, fields: HTTPFields(fields), body: Array(body))
    }
}
