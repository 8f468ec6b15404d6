import ClusterFiles
import ControlAPI
import Glibc
import Posix

/// The files that a daemon deletes when it exits.
struct DaemonFiles {
    let layout: Layout

    /// Deletes the socket and the lock; without `keepingState` also the state, the logs and the folder.
    func remove(keepingState: Bool) {
        DaemonLog.noting { () throws(SystemCallError) in try SocketPlace(layout).remove() }
        if !keepingState {
            // Interrupted writes leave temporary files.
            removeAll { $0.hasPrefix(".") && $0.hasSuffix(".tmp") }
            DaemonLog.noting { () throws(SystemCallError) in try SavedPools(layout).removeUseless() }
            DaemonLog.noting { () throws(SystemCallError) in
                for path in try OwnLogFiles(of: layout.daemonLogPath).paths { try File.remove(path) }
            }
            // The state file last: as long as it exists, an interrupted `down` can be repeated.
            for path in [layout.pageLinkPath, layout.eventsPath, layout.statePath] { remove(path) }
        }
        // The lock file last, so that no other daemon starts before. The lock itself is held until this process exits.
        remove(layout.lockPath)
        // Fails if the folder contains foreign files, which are kept.
        if !keepingState { _ = rmdir(layout.stateFolder) }
    }

    private func remove(_ path: String) {
        DaemonLog.noting { () throws(SystemCallError) in try File.remove(path) }
    }

    private func removeAll(named matches: (String) -> Bool) {
        DaemonLog.noting { () throws(SystemCallError) in
            for name in try Directory.list(layout.stateFolder) where matches(name) {
                try File.remove("\(layout.stateFolder)/\(name)")
            }
        }
    }
}

/// Ensures that a directory has at most one daemon.
enum DaemonLock {
    private static let attempts = 10

    /// Takes the lock, creating its folder if necessary.
    ///
    /// A daemon deletes its lock file when it exits. A file that was opened before and locked after that protects
    /// nothing, so the locked file must still be the one at the path.
    /// - Throws: `conflict` if another daemon holds the lock.
    static func acquire(_ layout: Layout) throws(APIError) -> LockFile {
        for _ in 0..<attempts {
            switch try attempt(layout) {
            case .held(let holder): throw held(by: holder, layout)
            case .acquired(let lock):
                if try isInPlace(lock) { return lock }
            }
        }
        throw APIError(.conflict, "other daemons keep starting and exiting in \(layout.directory); try again")
    }

    private static func attempt(_ layout: Layout) throws(APIError) -> LockFile.Attempt {
        try StateFolder.make(layout)
        do {
            return try LockFile.acquire(layout.lockPath)
        } catch {
            throw cannotLock(error)
        }
    }

    private static func isInPlace(_ lock: borrowing LockFile) throws(APIError) -> Bool {
        do {
            return try lock.isInPlace()
        } catch {
            throw cannotLock(error)
        }
    }

    private static func cannotLock(_ error: SystemCallError) -> APIError {
        APIError(.internalError, "cannot lock the cluster's directory: \(error)")
    }

    private static func held(by holder: Int32?, _ layout: Layout) -> APIError {
        let process = holder.map { ", process \($0)," } ?? ""
        return APIError(.conflict, "another daemon\(process) looks after \(layout.directory) already")
    }
}
