import CommandKit
import Posix

/// The compiled modules in `__pycache__`.
enum PythonCache {
    /// Deletes the compiled code of a saved module.
    ///
    /// Python compares only a module's size, and its time in whole seconds (PEP 552). The watch restarts a node within a
    /// second, so after two quick saves the node could run the first.
    static func removeStaleCode(of path: String, _ console: Console) {
        guard path.hasSuffix(".py") else { return }
        let (folder, module) = File.split(path)
        let cache = "\(folder)/__pycache__"
        for name in (try? Directory.list(cache)) ?? []
        where name.hasPrefix(module.dropLast(2)) && name.hasSuffix(".pyc") {
            do {
                try File.remove("\(cache)/\(name)")
            } catch {
                console.note("Python may still use the earlier version of \(module): \(error)")
            }
        }
    }
}
