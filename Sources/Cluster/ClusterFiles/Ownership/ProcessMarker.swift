import Basics
import Posix

/// Recognises a node's processes by a variable in their environment, whoever started them and whatever the state file
/// says.
package enum ProcessMarker {
    /// The variable contains the path of the cluster's state folder and the node's name.
    package static let variable = "SUPERVISOR_NODE"

    /// Whether a process has the marker. False if it has exited or may not be inspected.
    package static func isPresent(_ marker: String, in pid: Int32) -> Bool {
        self.marker(of: pid) == marker
    }

    /// Returns the running processes of all nodes of a cluster by marker, found in one pass.
    package static func processes(of layout: Layout) throws(SystemCallError) -> [String: [ProcessStat]] {
        let prefix = layout.stateFolder + "/"
        var found: [String: [ProcessStat]] = [:]
        for pid in try Directory.list("/proc").compactMap({ Int32($0) }) {
            guard let marker = marker(of: pid), marker.hasPrefix(prefix) else { continue }
            // Check the marker again afterwards: the process may have exited, and its id may have been reused.
            guard let stat = try ProcessStat.read(pid: pid), !stat.hasEnded, isPresent(marker, in: pid) else {
                continue
            }
            found[marker, default: []].append(stat)
        }
        return found
    }

    /// Returns the processes that lead a session and a group, as those started by the daemon do; the youngest first.
    package static func leaders(among processes: [ProcessStat]) -> [ProcessStat] {
        processes.filter { $0.pid == $0.group && $0.pid == $0.session }.sorted(on: \.startTicks, by: >)
    }

    /// Returns the processes of a cluster, except supervisors: one that was started from within a node has inherited
    /// the node's marker, but does not belong to it.
    package static func strays(of layout: Layout) throws(SystemCallError) -> [ProcessStat] {
        let own = try CurrentProcess.executablePath()
        return try processes(of: layout).values.joined().filter { process in
            (try? Directory.linkTarget("/proc/\(process.pid)/exe")) != own
        }
    }

    /// Returns the directory of the cluster to whose nodes a process belongs; nil if it belongs to none.
    package static func cluster(of pid: Int32) -> String? {
        marker(of: pid)?.split(separator: "/", omittingEmptySubsequences: false).dropLast(2).joined(separator: "/")
    }

    package static func marker(of pid: Int32) -> String? {
        guard let bytes = try? ProcessEnvironment.bytes(of: pid) else { return nil }
        return marker(in: bytes)
    }

    /// Returns the marker in an environment with zero-terminated entries.
    package static func marker(in environment: [UInt8]) -> String? {
        let prefix = Array("\(variable)=".utf8)
        return environment.withUnsafeBufferPointer { bytes in
            let entry = bytes.split(separator: 0).first { $0.starts(with: prefix) }
            return entry.map { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) }
        }
    }
}
