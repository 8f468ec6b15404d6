/// Identifies this build.
package enum Version {
    /// The version that users see. `up` replaces a daemon that has another one, and takes over its nodes.
    package static let current = "0.30.0"

    /// Two builds can work together in one cluster only if they have the same number.
    ///
    /// Raise it when commands, the daemon, the wire process or built-in nodes change what they say to each other, or
    /// when the filter for a node's system calls changes. "One version at run time" in docs/internals/architecture.md
    /// lists where the number is checked.
    package static let compatibility = 3

    /// Commands put this before the path of each request. A daemon with another number does not know such a path, so it
    /// refuses the request before it changes anything, and the check costs no round trip.
    package static let pathPrefix = "/compatibility-\(compatibility)"

    /// The command that replaces all processes of a cluster, and keeps its data.
    package static let upgradeStep = "supervisor down --keep && supervisor up"
}
