import Supervision

/// The ranges of the values in cluster.yaml.
package enum ConfigLimits {
    /// The most nodes of a cluster, and the highest node number.
    package static let nodes = NodeName.maxNumber
    static let port = 65535
    static let basePort = 1...port - 1
    /// The range of a delay. More than a day is most likely a wrong unit.
    static let wait = Duration.zero...Duration.seconds(86_400)
    /// Intervals and timeouts, which must not be zero.
    package static let period = Duration.milliseconds(1)...Duration.seconds(86_400)
    static let logSize = 4 << 10...1 << 40
    /// The most ports of a node besides its first one.
    static let namedPorts = 16
    static let rotatedLogs = 0...100
    static let restarts = 1...1_000
    static let factor = 1.0...100.0
}
