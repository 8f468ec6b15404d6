import Posix

/// The compiled modules in `__pycache__`.
package enum PythonCache {
    /// Deletes the compiled code of a module that has changed. Does nothing for any other file.
    ///
    /// Python compares only a module's size, and its time in whole seconds (PEP 552). An update restarts a node within a
    /// second, so after a quick edit the node could run the earlier version.
    package static func removeStaleCode(of path: String) throws(SystemCallError) {
        guard path.hasSuffix(".py") else { return }
        let (folder, module) = File.split(path)
        let cache = "\(folder)/__pycache__"
        for name in (try? Directory.list(cache)) ?? []
        where name.hasPrefix(module.dropLast(2)) && name.hasSuffix(".pyc") {
            try File.remove("\(cache)/\(name)")
        }
    }
}
