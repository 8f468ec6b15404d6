import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix
import Testing
import Transport

@testable import Daemon
@testable import DaemonAPI

@Suite struct ControlServerTests {
    private let machine = SimulatedMachine()

    /// Serves a cluster on the simulated machine, and passes `body` a function that returns the response to a request.
    private func serve(mayStart: Bool = true, _ body: ((String, String) throws -> String) throws -> Void) throws {
        try withTemporaryLayout { layout in
            let transport = Transport(loop: try EventLoop(), limits: TransportLimits())
            let path = "\(layout.directory)/s"
            try transport.listen(privatelyAt: path)
            let parts = SharedParts(ClusterPlan(), layout, transport.loop, mayStart: mayStart)
            let server = ControlServer(Cluster(parts, SimulatedPlatform(machine), machine, bootID: "boot"), transport)
            defer { withExtendedLifetime(server) {} }
            try body { line, json in
                let client = try StreamSocket.connectBlocking(toPath: path)
                let request = "\(line) HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(json.utf8.count)\r\n\r\n\(json)"
                try client.writeAll(Array(request.utf8))
                while try !Readable.wait(for: [client.rawValue], until: transport.loop.now) {
                    try transport.loop.turn(until: transport.loop.now + .milliseconds(10))
                }
                var response = [UInt8](repeating: 0, count: 1 << 16)
                _ = try response.withUnsafeMutableBytes { try client.read(into: $0) }
                return String(decoding: response.prefix { $0 != 0 }, as: UTF8.self)
            }
        }
    }

    @Test(.timeLimit(.minutes(9))) func aRequestForNodesStartsThem() throws {
        try serve { request in
            let added = try request("POST /v1/nodes", #"{"count":1}"#)
            #expect(added.contains(#""nodes":["node-1"]"#) && machine.runs(1))
            let refused = try request("POST /v1/nodes/node-1/resume", "")
            #expect(refused.contains("cannot resume node-1: it is not paused"))
        }
    }

    @Test(.timeLimit(.minutes(9))) func aDaemonThatOnlyStopsStartsNothing() throws {
        try serve(mayStart: false) { request in
            let refused = try request("POST /v1/nodes", #"{"count":1}"#)
            #expect(refused.contains("finish it with: supervisor down") && machine.groups.isEmpty)
        }
    }
}
