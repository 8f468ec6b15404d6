import Glibc

/// The command line and the environment with which a process was started.
package struct ProcessStart: Equatable, Sendable {
    package let arguments: [String]
    package private(set) var environment: [String: String] = [:]

    /// Returns nil if the process has exited.
    package init?(of pid: Int32) throws(SystemCallError) {
        arguments = try Self.words("/proc/\(pid)/cmdline")
        if arguments.isEmpty { return nil }
        for entry in try Self.words("/proc/\(pid)/environ") {
            guard let sign = entry.firstIndex(of: "=") else { continue }
            environment[String(entry[..<sign])] = String(entry[sign...].dropFirst())
        }
    }

    private static func words(_ path: String) throws(SystemCallError) -> [String] {
        do {
            let bytes = try File.read(path, limitInBytes: ProcessEnvironment.limitInBytes)
            return bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        } catch let error where error.isNoSuchPath || error.code == ESRCH {
            return []
        }
    }
}
