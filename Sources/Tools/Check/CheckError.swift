import Posix

/// Why a check has ended before its rule was found to be kept.
package enum CheckError: Error, Equatable, Sendable {
    /// The node breaks the rule.
    case broken(Finding)
    /// The rule cannot be checked with this node, for this reason.
    case impossible(String)
    case interrupted
    /// The deadline of the whole check has passed.
    case timedOut
    case system(SystemCallError)
    /// The supervisor could not restart the node, or lost its daemon.
    case control(String)
}

/// Converts system errors to ``CheckError``.
func checking<Result: ~Copyable>(
    _ call: @autoclosure () throws(SystemCallError) -> Result
) throws(CheckError) -> Result {
    do {
        return try call()
    } catch {
        throw .system(error)
    }
}
