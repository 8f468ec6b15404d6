import Glibc
import Posix

/// Tries again until the condition holds, for half a minute at most, and returns whether it does.
///
/// It is for what the process of another test can delay. From its fork to its exec, a new process holds copies of all
/// descriptors, so that what has been closed here may not be closed yet.
package func eventually(_ condition: () throws -> Bool) rethrows -> Bool {
    let end = ContinuousClock.now + .seconds(30)
    while try !condition() {
        if ContinuousClock.now > end { return false }
        usleep(1_000)
    }
    return true
}

/// Waits until nobody holds the lock (flock) of a file, and returns whether that happened within half a minute.
///
/// A test needs this before it locks a file for the second time. If another test has just started a process, that
/// process holds a copy of the first descriptor, and with it the first lock.
package func isEventuallyUnlocked(_ path: String) throws -> Bool {
    let file = try File.open(path, .reading)
    // Closing the file might not release this function's own lock, for the same reason. LOCK_UN always does.
    return try eventually { try file.tryLocking() && flock(file.rawValue, LOCK_UN) == 0 }
}
