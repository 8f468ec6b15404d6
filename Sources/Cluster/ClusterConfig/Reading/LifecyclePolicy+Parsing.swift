import Supervision

extension LifecyclePolicy {
    private static let restartKeys: ConfigKeys = [
        ("policy", "Whether a process that ends by itself is restarted."),
        ("backoff", "The pauses before restarts."),
        ("limit", "How often a node may restart before the supervisor gives up on it."),
    ]

    /// Reads the sections `restart`, `stop` and `health`.
    ///
    /// - Parameter times: the times that `health` inherits, even from a section with `check: none`.
    init(
        in file: ConfigSection,
        health healthSection: ConfigSection,
        times: HealthPolicy = HealthPolicy(),
        defaults: LifecyclePolicy
    ) {
        self = defaults
        let section = file.section("restart", keys: Self.restartKeys)
        restart = section.value("policy", as: .oneOf, default: restart)
        backoff = Backoff(in: section, defaults: backoff)
        limit = IntensityLimit(in: section, defaults: limit ?? IntensityLimit())
        stop = StopPolicy(in: file, defaults: stop)
        let check = healthSection.value("check", as: .oneOf, default: health == nil ? HealthPolicy.Check.none : .auto)
        let ownTimes = HealthPolicy(in: healthSection, defaults: times)
        health = check == .none ? nil : ownTimes
    }
}

extension Backoff {
    private static let keys: ConfigKeys = [
        ("first", "The pause before the first restart."),
        ("initial", "The pause before the second restart."),
        ("factor", "How many times longer each further pause is."),
        ("max", "The longest pause."),
        ("jitter", "How much the pauses vary."),
        ("reset_after", "The pauses begin anew once a node has been ready for this long."),
    ]

    fileprivate init(in restart: ConfigSection, defaults usual: Backoff) {
        let section = restart.section("backoff", keys: Self.keys)
        let (wait, period) = (ConfigLimits.wait, ConfigLimits.period)
        let max = section.value("max", as: .duration(period), default: usual.max)
        let first = section.value("first", as: .duration(wait), default: usual.first)
        let initial = section.value("initial", as: .duration(period), default: usual.initial)
        for (key, value) in [("first", first), ("initial", initial)] where value > max {
            let limit = "\(section.path(of: "max")) (\(DurationFormat.text(max)))"
            section.problems.report(
                "\(section.path(of: key)) (\(DurationFormat.text(value))) is longer than \(limit)",
                // One of the two conflicting values may be a default, so point at the one that the file has.
                at: section.position(of: section.node(key) == nil ? "max" : key)
            )
        }
        self.init(
            first: first,
            initial: initial,
            factor: section.value("factor", as: .number(ConfigLimits.factor), default: usual.factor),
            max: max,
            jitter: section.value("jitter", as: .percentage, default: usual.jitter),
            resetAfter: section.value("reset_after", as: .duration(wait), default: usual.resetAfter)
        )
    }
}

extension IntensityLimit {
    private static let keys: ConfigKeys = [
        ("count", "How many restarts are allowed."),
        ("within", "The time in which restarts are counted."),
    ]

    fileprivate init(in restart: ConfigSection, defaults usual: IntensityLimit) {
        let section = restart.section("limit", keys: Self.keys)
        self.init(
            count: section.value("count", as: .integer(ConfigLimits.restarts), default: usual.count),
            within: section.value("within", as: .duration(ConfigLimits.period), default: usual.within)
        )
    }
}

extension StopPolicy {
    private static let keys: ConfigKeys = [
        ("signal", "The signal that asks the node's processes to exit."),
        ("timeout", "The time until KILL follows."),
    ]

    fileprivate init(in file: ConfigSection, defaults usual: StopPolicy) {
        let section = file.section("stop", keys: Self.keys)
        self.init(
            signal: section.value("signal", as: .stopSignal, default: usual.signal),
            timeout: section.value("timeout", as: .duration(ConfigLimits.wait), default: usual.timeout)
        )
    }
}

extension HealthPolicy {
    static let keys: ConfigKeys = [
        ("check", "With none, only an exit counts as a failure."),
        ("interval", "The time between two checks."),
        (
            "timeout",
            "How long a node may fail the check. By default you then get a warning. Any other value kills the node."
        ),
        ("startup", "How long a process may take to become ready."),
        ("ready", "A command that succeeds while the node is ready."),
    ]

    /// The values of `health.check`.
    fileprivate enum Check: String, CaseIterable {
        /// Heartbeats of the built-in worker, connections to the port of any other program.
        case auto
        case none
    }

    init(in section: ConfigSection, defaults usual: HealthPolicy) {
        let period = ConfigValueKind<Duration>.duration(ConfigLimits.period)
        self.init(
            interval: section.value("interval", as: period, default: usual.interval),
            timeout: section.value("timeout", as: period, default: usual.timeout),
            startup: section.value("startup", as: period, default: usual.startup)
        )
        if timeout < interval {
            let (shorter, longer) = (DurationFormat.text(timeout), DurationFormat.text(interval))
            section.problems.report(
                "\(section.path).timeout (\(shorter)) is shorter than \(section.path).interval (\(longer))",
                at: section.position(of: section.node("timeout") == nil ? "interval" : "timeout")
            )
        }
    }
}
