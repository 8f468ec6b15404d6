import Basics

/// The configuration of a node's lifecycle.
package struct LifecyclePolicy: Hashable, Sendable {
    package var restart: RestartPolicy
    package var backoff: Backoff
    /// `nil` allows any number of restarts.
    package var limit: IntensityLimit?
    package var stop: StopPolicy
    /// Nil disables health checks.
    package var health: HealthPolicy?

    package init(
        restart: RestartPolicy = .always,
        backoff: Backoff = Backoff(),
        limit: IntensityLimit? = IntensityLimit(),
        stop: StopPolicy = StopPolicy(),
        health: HealthPolicy? = HealthPolicy()
    ) {
        self.restart = restart
        self.backoff = backoff
        self.limit = limit
        self.stop = stop
        self.health = health
    }
}

/// Which unrequested exits of a process lead to a restart.
package enum RestartPolicy: String, CaseIterable, Sendable {
    /// Every exit, including exit code 0.
    case always
    /// Every exit except exit code 0. An unseen exit counts as a failure: a superfluous node is noticed, a missing one
    /// is not.
    case onFailure = "on-failure"
    case never

    /// Whether an unrequested exit with this status leads to a restart.
    package func restarts(after status: ExitStatus) -> Bool {
        switch self {
        case .always: true
        case .onFailure: !status.isSuccess
        case .never: false
        }
    }
}

/// How a node is stopped: with a signal to its process group, followed by KILL.
package struct StopPolicy: Hashable, Sendable {
    /// The signal that asks the processes to exit.
    package let signal: Signal
    /// How long the processes may take to exit before they are killed.
    package let timeout: Duration

    package init(signal: Signal = .terminate, timeout: Duration = .seconds(5)) {
        self.signal = signal
        self.timeout = timeout.bounded
    }
}

/// When a node that has not exited counts as hung.
package struct HealthPolicy: Hashable, Sendable {
    /// The interval between heartbeats: messages over the link, or answers to the shell's probe.
    package let interval: Duration
    /// A node that hangs for this long is killed, and the restart policy applies.
    package let timeout: Duration
    /// The time that a new process has to get ready.
    package let startup: Duration

    /// Whether ``timeout`` is strict: it then kills without evidence of a hang. The default is not strict even where
    /// cluster.yaml spells it out, as the files of `init` and `config` do.
    package var isTimeoutStrict: Bool { timeout != HealthPolicy().timeout }
    /// The same for ``startup``.
    package var isStartupStrict: Bool { startup != HealthPolicy().startup }

    package init(interval: Duration = .seconds(1), timeout: Duration = .seconds(5), startup: Duration = .seconds(30)) {
        self.interval = interval.bounded
        self.timeout = timeout.bounded
        self.startup = startup.bounded
    }
}

/// The most restarts allowed within a time, like the restart intensity of Erlang/OTP's supervisors.
package struct IntensityLimit: Hashable, Sendable {
    /// The most restarts within any period of ``within``, 0 to 1,000.
    package let count: Int
    package let within: Duration

    package init(count: Int = 5, within: Duration = .seconds(30)) {
        self.count = min(max(count, 0), Limits.maxRememberedRestarts)
        self.within = within.bounded
    }
}

struct RestartWindow: Sendable {
    private let limit: IntensityLimit?
    private(set) var restarts: [Instant] = []

    /// - Parameter limit: `nil` allows any number.
    init(_ limit: IntensityLimit?) {
        self.limit = limit
    }

    /// Returns the limit if a restart at `instant` would exceed it.
    func limitBroken(byRestartAt instant: Instant) -> IntensityLimit? {
        guard let limit else { return nil }
        let counting = restarts.count { instant - $0 < limit.within }
        return counting < limit.count ? nil : limit
    }

    /// Counts a restart. Instants must not decrease.
    mutating func restarted(at now: Instant) {
        guard let limit else { return }
        restarts.removeAll { now - $0 >= limit.within }
        restarts.append(now)
    }

    mutating func clear() {
        restarts.removeAll()
    }
}

/// The limits of this module, whatever the configuration says.
enum Limits {
    /// The longest delay or timeout; longer ones are clamped. A year is "never" for a development cluster, and keeps
    /// nanoseconds far from overflow.
    static let maxDuration: Duration = .seconds(365 * 24 * 3600)

    /// The largest number of restarts that an intensity limit remembers.
    static let maxRememberedRestarts = 1_000

    /// The largest factor by which one backoff delay exceeds the one before.
    static let maxBackoffFactor = 1000.0

    /// The first and the longest pause between two checks of a process group that is not empty yet.
    static let firstGroupCheckInterval: Duration = .milliseconds(1)
    static let maxGroupCheckInterval: Duration = .seconds(1)

    /// When to report survivors of a killed process group. Only the kernel can delay their exit that long, for example
    /// in a file system that does not answer.
    static let groupTimeout: Duration = .seconds(5)

    /// If a deadline is noticed later than this, the supervisor itself was suspended.
    static let maxTimerLateness: Duration = .milliseconds(500)
}

extension Duration {
    /// The duration, clamped to zero and ``Limits/maxDuration``.
    var bounded: Duration {
        min(max(self, .zero), Limits.maxDuration)
    }
}
