/// The version of the executables. `up` replaces a daemon that has another one.
package enum Version {
    package static let current = "0.29.0"

    /// The version of *the first release*, as comments call commit b6388ec. The second release, a45050f, has the same
    /// version, so the version alone does not tell the two apart.
    package static let first = "0.1.0"
}
