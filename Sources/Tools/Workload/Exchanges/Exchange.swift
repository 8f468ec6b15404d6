import ControlAPI
import HuntModel
import Basics
import EventLoop
import Supervision

/// How a client treats its requests, where that differs from the usual.
package struct ClientManner {
    /// Nil if each request has a connection of its own.
    let connections: KeptConnections?
    /// Returns the latest time from which the request's timeout counts anew.
    let timeoutStart: (() -> Instant)?
    /// The time that a read gets beyond its timeout, because a burst has made its answer long.
    let extraTime: Duration
    /// Whether a read waits its whole time for further lines, if `yes` has matched before the last one.
    let awaitsLastLine: Bool

    package init(
        connections: KeptConnections? = nil,
        timeoutStart: (() -> Instant)? = nil,
        extraTime: Duration = .zero,
        awaitsLastLine: Bool = false
    ) {
        self.extraTime = extraTime
        self.awaitsLastLine = awaitsLastLine
        self.connections = connections
        self.timeoutStart = timeoutStart
    }
}

/// One request from its start to its only answer. It owns the deadline, and releases whatever the request has used.
package final class Exchange {
    let loop: EventLoop
    var manner = ClientManner()
    /// Whether the node may have received any of the request.
    var isSent = false
    /// What the node has said so far, or what is awaited; explains a failure.
    var remark: String?
    /// The ``NodeAnswer/unmatchedKey`` of a failure.
    var unmatchedKey: String?
    /// The whole lines or the message that neither `yes` nor `no` matches.
    var unmatchedText: String?
    /// The node to which the request was redirected last.
    var redirectedTo: NodeName?
    /// Gets the chance to finish with what has come, when the time is over.
    var timedOut: (() -> Void)?
    private var done: ((NodeAnswer) -> Void)?
    private var cleanups: [() -> Void] = []

    init(loop: EventLoop, done: @escaping (NodeAnswer) -> Void) {
        self.loop = loop
        self.done = done
    }

    var isOver: Bool { done == nil }

    /// - Parameter rest: when to look at the time next; nil for the whole timeout.
    func limit(to timeout: Duration, rest: Duration? = nil) {
        after(rest ?? timeout) { [self] in
            let rest = manner.timeoutStart.map { $0() + timeout - loop.now } ?? .zero
            if rest > .zero { return limit(to: timeout, rest: rest) }
            timedOut?()
            fail("no answer within \(ReadableText.span(timeout))")
        }
    }

    /// Runs an action later, unless the exchange is over by then.
    func after(_ delay: Duration, _ action: @escaping () -> Void) {
        let timer = loop.schedule(timeout: delay, action)
        atEnd { [loop] in loop.cancel(timer) }
    }

    func atEnd(_ cleanup: @escaping () -> Void) {
        if isOver { cleanup() } else { cleanups.append(cleanup) }
    }

    func finish(_ answer: NodeAnswer) {
        var answer = answer
        answer.redirectedTo = redirectedTo
        let done = done
        cancel()
        done?(answer)
    }

    /// Finishes without an answer from the node.
    func fail(_ reason: Sentence, isTooLarge: Bool = false) {
        // An answer that is too large has been cut off, so a remark about its form would mislead.
        let addition = isTooLarge ? "" : remark.map { "; \($0)" } ?? ""
        var answer = NodeAnswer(isSent ? .unknown : .refused, sentence: reason + Sentence(addition))
        answer.isTooLarge = isTooLarge
        answer.isFromNode = remark != nil
        answer.unmatchedKey = unmatchedKey
        answer.raw = unmatchedText.map { NodeAnswer.Raw($0, status: nil) }
        finish(answer)
    }

    func cancel() {
        done = nil
        timedOut = nil
        while let cleanup = cleanups.popLast() { cleanup() }
    }
}
