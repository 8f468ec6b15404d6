import Posix

extension Layout {
    /// The process that holds the lock, if it is a daemon that works in this directory. The id in the lock of a killed
    /// daemon may belong to any process by now.
    package var runningDaemon: Int32? {
        guard let pid = lockHolder, (try? Directory.linkTarget("/proc/\(pid)/cwd")) == directory,
            (try? ProcessStart(of: pid))?.arguments.contains(Self.daemonVerb) == true
        else { return nil }
        return pid
    }

    /// The hidden verb that runs the daemon.
    package static let daemonVerb = "daemon"
}
