/// The options by which a program limits how long TCP waits for the peer (tcp(7)).
package struct SocketTimeouts: Equatable {
    package struct KeepAlive: Equatable {
        let idle: Duration
        let interval: Duration
        let probes: Int

        package init(idle: Duration, interval: Duration, probes: Int) {
            self.idle = idle
            self.interval = interval
            self.probes = probes
        }
    }

    /// The offset, about twelve days, that the wire adds to TCP_USER_TIMEOUT to keep it from expiring. Subtracting the
    /// offset restores the program's value, so the wire stores no copy that a later `setsockopt` could outdate.
    private static let suspension = Duration.milliseconds(1 << 30)
    /// No link keeps a window shut for so long, so a longer timeout needs no suspension.
    private static let maxSuspended = Duration.seconds(86_400)

    /// TCP_USER_TIMEOUT as the program has set it.
    package let user: Duration?
    let keepAlive: KeepAlive?

    /// - Parameter userOption: the present value of TCP_USER_TIMEOUT, suspended or not.
    package init(userOption: Duration?, keepAlive: KeepAlive?) {
        user = userOption.map { option in
            let rest = option - Self.suspension
            return rest > .zero && rest <= Self.maxSuspended ? rest : option
        }
        self.keepAlive = keepAlive
    }

    /// Returns the value that TCP_USER_TIMEOUT should have.
    package func userOption(suspended: Bool) -> Duration? {
        user.map { suspended && $0 <= Self.maxSuspended ? $0 + Self.suspension : $0 }
    }
}
