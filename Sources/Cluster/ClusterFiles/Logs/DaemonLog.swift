import Posix

/// The daemon's log: its standard error, which `up` has redirected to `.supervisor/daemon.log`.
package enum DaemonLog {
    /// Writes a line, preceded by the time.
    package static func write(_ message: String) {
        // The daemon must continue even if its log cannot be written, and there is no other place to report that.
        try? StandardStream.standardError.write(Array("\(Timestamp.now()) \(message)\n".utf8))
    }

    /// Runs `body` and logs its error, for failures that have no other consequences.
    package static func noting<Failure: Error>(_ body: () throws(Failure) -> Void) {
        do {
            try body()
        } catch {
            write("\(error)")
        }
    }
}
