/// The version of the executables. `up` replaces a daemon that has another one.
package enum Version {
    package static let current = "0.4.1"

    /// What the first two releases, b6388ec and a45050f, both call themselves.
    package static let first = "0.1.0"
}
