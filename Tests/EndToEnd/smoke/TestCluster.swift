import ControlAPI
import Foundation
import Glibc
import Posix
import Synchronization
import Testing

/// A cluster in a folder of its own, on ports of its own. Whatever becomes of the test, nothing of it stays behind.
final class TestCluster {
    let folder: String
    let basePort: Int

    /// - Parameter configuration: lines for cluster.yaml behind base_port.
    init(_ configuration: String = "") throws {
        folder = try FileManager.default.url(
            for: .itemReplacementDirectory,
            in: .userDomainMask,
            appropriateFor: URL(fileURLWithPath: "/tmp"),
            create: true
        ).path
        basePort = try FreePorts.base(count: 12)
        try "base_port: \(basePort)\n\(configuration)".write(
            toFile: folder + "/cluster.yaml",
            atomically: false,
            encoding: .utf8
        )
    }

    deinit {
        _ = try? supervisor("down")
        for pid in Self.processes(in: folder) { Glibc.kill(pid, SIGKILL) }
        try? FileManager.default.removeItem(atPath: folder)
    }

    /// Runs a supervisor command on this cluster.
    @discardableResult
    func supervisor(_ arguments: String...) throws -> Finished {
        try run(Executables.supervisor, ["--directory", folder] + arguments, in: "/tmp")
    }

    /// Starts nodes until there are so many.
    func up(_ count: Int) throws {
        let up = try supervisor("up", "\(count)")
        try #require(up.code == 0, "\(up.errors)")
    }

    func status() throws -> ClusterStatus {
        try ClusterStatus(parsing: try supervisor("status", "--json").output.utf8)
    }

    /// What lies in the cluster's folder.
    func names() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
    }

    func pool(_ node: Int) throws -> String {
        try String(contentsOfFile: "\(folder)/node-\(node)/transactions.json", encoding: .utf8)
    }

    /// Processes whose working directory is in the folder.
    static func processes(in folder: String) -> [Int32] {
        let all = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return all.compactMap { Int32($0) }.filter { pid in
            let place = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(pid)/cwd")
            return place?.hasPrefix(folder) ?? false
        }
    }

    var processes: [Int32] { Self.processes(in: folder) }
}

/// Ports that nobody listens on, each given to one test only.
enum FreePorts {
    private static let last = Mutex(Int.random(in: 20_000..<30_000))

    /// Returns a base port for a cluster of `count` nodes. It and the nodes' ports are free on both loopbacks.
    static func base(count: Int) throws -> Int {
        try last.withLock { last in
            for _ in 0..<200 {
                let ports = last + 1...last + 1 + count
                last = ports.upperBound < 30_000 ? ports.upperBound : 20_000
                if ports.allSatisfy({ isFree(UInt16($0)) }) { return ports.lowerBound }
            }
            throw CocoaError(.featureUnsupported)
        }
    }

    /// Asks by connecting. A listener, even one that was closed again, would take the port from the cluster for as long
    /// as a process that another test is starting holds a copy of it.
    private static func isFree(_ port: UInt16) -> Bool {
        [SocketAddress.loopbackIPv4(port: port), .loopbackIPv6(port: port)].allSatisfy { address in
            do {
                _ = try StreamSocket.connectBlocking(to: address)
                return false
            } catch {
                return true
            }
        }
    }
}
