import Glibc

/// Files that processes have as their output.
extension FileDescriptor {
    /// Returns how many names the file has; 0 once it is deleted.
    package func nameCount() throws(SystemCallError) -> Int {
        var status = stat()
        _ = try systemCall("fstat", "descriptor \(rawValue)") { fstat(rawValue, &status) }
        return Int(status.st_nlink)
    }

    /// Makes this file the standard output and the standard error of the process.
    package func replaceStandardOutputs() throws(SystemCallError) {
        for target in [STDOUT_FILENO, STDERR_FILENO] {
            _ = try systemCall("dup2", "descriptor \(target)") { dup2(rawValue, target) }
        }
    }
}
