import Basics
import CommandKit
import ControlAPI
import EventLoop
import Posix
import Transport

/// The event loop that drives the workload of a hunt, or of `send`, `wait` or `bench`, until Ctrl-C or `--timeout` ends it.
package final class HuntLoop {
    private final class Interruption: EventSource {
        var hasCome = false

        override func ready(_ readiness: Readiness) { hasCome = true }
    }

    package let transport: Transport
    package let signals: SignalReceiver
    private let interruption = Interruption()
    private let deadline: Instant
    private var mistakeOfClient: Failure?

    package init(until deadline: Instant?) throws(Failure) {
        self.deadline = deadline ?? .distantFuture
        transport = Transport(loop: try reporting(EventLoop()))
        signals = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
        try reporting(transport.loop.register(signals.rawValue, source: interruption, interest: .readable))
    }

    package func turn() throws(Failure) {
        try reporting(transport.loop.turn(until: deadline))
        if interruption.hasCome { throw .interrupted }
        if let mistakeOfClient { throw mistakeOfClient }
        if transport.loop.now >= deadline { throw Failure(.timedOut, "the time of --timeout is over") }
    }

    /// Lets a mistake of the user's `client` end the command, so that no node is blamed for it.
    package func watch(_ client: WorkloadClient, of plan: HuntPlan) {
        client.processes.reportMistake = { [weak self] problem, advice in
            guard let self, mistakeOfClient == nil else { return }
            mistakeOfClient = Failure(
                .configuration,
                Sentence(plan.prefix(forRequest: "client") + problem),
                advice: advice.map { Sentence($0) }
            )
        }
    }

    /// Runs an action once a second, for as long as the loop turns.
    package func everySecond(_ action: @escaping () -> Void) {
        transport.loop.schedule(after: .seconds(1)) { [weak self] in
            action()
            self?.everySecond(action)
        }
    }

    /// Starts something that ends with a call of its argument, and turns until then.
    package func wait<Value>(for start: (@escaping (Value) -> Void) -> Void) throws(Failure) -> Value {
        var result: Value?
        start { result = $0 }
        while true {
            if let result { return result }
            try turn()
        }
    }
}
