import ClusterFiles
import ControlAPI
import Posix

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
        return APIError(.conflict, "another daemon\(process) is already running in \(layout.directory)")
    }
}
