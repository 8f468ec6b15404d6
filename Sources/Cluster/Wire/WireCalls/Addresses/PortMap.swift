import Posix

/// The ports of the machine that stand for those of a copy.
///
/// The command, the daemon and the wire process each have a map, and any of them may need a port first. So the entries
/// are symbolic links, which are created atomically: `port-4001` leads to 20017, and `actual-20017` back to 4001.
final class PortMap: Codable {
    /// Other processes find the assignments in the folder.
    private enum CodingKeys: CodingKey { case folder }

    /// How many ports a process assigns for good. Later ones are reused once their sockets are closed, so that a program
    /// that binds a random port in each life does not use up the machine's.
    static let maxLasting = 256

    let folder: String
    private var blocks: [PortBlock] = []
    private var unused = 0..<0
    private var assignedCount = 0
    /// Oldest first.
    private var reusable: [(port: UInt16, actual: UInt16)] = []

    init(in folder: String) {
        self.folder = folder
    }

    /// Returns nil if the port has not been assigned one.
    func actual(of port: UInt16) -> UInt16? { read(entry(port: port)) }

    /// Returns nil if the actual port stands for none of the copy.
    func port(at actual: UInt16) -> UInt16? { read(entry(actual: actual)) }

    /// Returns the actual port, and assigns one first if there is none.
    ///
    /// - Parameter forGood: whether the caller will remember the result.
    /// - Throws: EADDRINUSE if the machine has no free port left.
    func assign(_ port: UInt16, forGood: Bool = false) throws(SystemCallError) -> UInt16 {
        if let known = actual(of: port) { return known }
        let free = if let closed = try releaseClosedPort() { closed } else { try takeUnusedPort() }
        try Directory.createLink(entry(actual: free), to: String(port))
        do {
            try Directory.createLink(entry(port: port), to: String(free))
        } catch {
            // Another process may have been faster.
            guard let known = actual(of: port) else { throw error }
            return known
        }
        assignedCount += 1
        if !forGood, assignedCount > Self.maxLasting { reusable.append((port, free)) }
        return free
    }

    /// Lets a port that the caller has claimed on the machine stand for itself.
    func keep(_ port: UInt16) throws(SystemCallError) {
        for link in [entry(actual: port), entry(port: port)] { try Directory.createLink(link, to: String(port)) }
    }

    private func releaseClosedPort() throws(SystemCallError) -> UInt16? {
        // The newest ports are spared, because a program may have closed its socket only to bind it again.
        guard let index = reusable.dropLast(PortBlock.size).firstIndex(where: { PortBlock.isFree($0.actual) }) else {
            return nil
        }
        let closed = reusable.remove(at: index)
        try File.remove(entry(port: closed.port))
        try File.remove(entry(actual: closed.actual))
        return closed.actual
    }

    private func takeUnusedPort() throws(SystemCallError) -> UInt16 {
        for _ in 0..<PortBlock.maxAttempts {
            while let next = unused.popFirst().map(UInt16.init) {
                if port(at: next) == nil, PortBlock.isFree(next) { return next }
            }
            guard let block = try PortBlock(number: Int.random(in: PortBlock.range) / PortBlock.size) else { continue }
            blocks.append(block)
            unused = block.ports
        }
        throw .noFreePort(in: PortBlock.range)
    }

    private func entry(port: UInt16) -> String { "\(folder)/port-\(port)" }
    private func entry(actual: UInt16) -> String { "\(folder)/actual-\(actual)" }
    private func read(_ entry: String) -> UInt16? { (try? Directory.linkTarget(entry)).flatMap { UInt16($0) } }
}

extension PortMap: Equatable {
    static func == (one: PortMap, other: PortMap) -> Bool { one.folder == other.folder }
}
