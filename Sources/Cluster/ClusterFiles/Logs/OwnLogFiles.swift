import ClusterConfig
import Posix

/// The files that the supervisor has made for a log, in a folder where the user may have saved others with similar names.
package struct OwnLogFiles {
    package private(set) var paths: [String] = []

    package init(of log: String) throws(SystemCallError) {
        let (folder, name) = File.split(log)
        for entry in try Directory.list(folder) where NodeTemplate.isFile(entry, ofLog: name) {
            let path = "\(folder)/\(entry)"
            let isNumbered = entry.hasPrefix("\(name).") && entry != "\(name).part"
            guard try FileInfo.ifExists(at: path)?.kind == .regular else { continue }
            if isNumbered, try !Self.isRotated(path) { continue }
            paths.append(path)
        }
    }

    /// A rotation leaves a note on its files, which `cp` does not copy. On a file system without notes the name decides.
    private static func isRotated(_ path: String) throws(SystemCallError) -> Bool {
        let file = try File.open(path, .reading)
        return LogStart(of: file) != nil || !file.supportsAttributes
    }
}
