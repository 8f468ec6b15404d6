import WireModel

/// The limits of the relay.
enum RelayLimits {
    /// How much is read at a time.
    static let readBytes = 64 << 10
    /// How much waits for a program that reads slowly, before the other one has to wait.
    static let waitingBytes = 256 << 10
    /// The same while a fault or the network delays the link. It exceeds the largest congestion window.
    static let delayedBytes = 8 << 20
    /// How long a removed node keeps sending, so that its peers get its last messages.
    static let farewell: Duration = .seconds(1)
    /// How long the first daemon may take to connect.
    static let daemonTimeout: Duration = .seconds(10)
    /// How often to look whether a loop of transactions has ended.
    static let loopCheckInterval: Duration = .seconds(1)
    /// How long to wait after the end of a stream before checking whether the program has closed its socket.
    static let timeToClose: Duration = .milliseconds(5)
    /// How often the options of a program's socket are read while its link is dead, or slower than the program. Linux
    /// probes a shut window for 200 ms before TCP_USER_TIMEOUT begins to count.
    static let timeoutCheckInterval: Duration = .milliseconds(200)
    /// So many unread bytes cannot shut the window of a socket.
    static let backlogBytes = 4 << 10
    /// How long the relay keeps its socket open after `provokeTimeout()`. Closing the socket earlier would send a
    /// reset, and the program would get ECONNRESET instead of ETIMEDOUT.
    static let timeToTimeOut: Duration = .seconds(5)
    /// How long the process stays awake during a quick exchange, because another answer often follows.
    static let busyPollTime: Duration = .microseconds(50)
    /// How long messages are gathered before they are reported.
    static let reportPause: Duration = .milliseconds(10)
    /// How long messages are gathered while no client reads them. At ``unwatchedReportBytes`` the shorter pause applies.
    static let unwatchedReportPause: Duration = .milliseconds(250)
    static let unwatchedReportBytes = 256 << 10
    /// How many calls a daemon may have received after the last announced one. The factor allows for calls that signals
    /// have interrupted, which use up numbers, too.
    static let unannouncedCalls: UInt64 = 2 * WireOrder.callsPerAnnouncement
    /// How much the daemon may leave unread before messages are only counted.
    static let unreadBytes = 4 << 20
}
