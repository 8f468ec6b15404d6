import Glibc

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
