import HuntModel
import Basics
import EventLoop

/// One request from its start to its only answer. It owns the deadline, and releases whatever the request has used.
package final class Exchange {
    let loop: EventLoop
    /// Whether the node may have received any of the request.
    var isSent = false
    /// What the node has said so far, or what is awaited; explains a failure.
    var remark: String?
    /// The ``NodeAnswer/unmatchedKey`` of a failure.
    var unmatchedKey: String?
    /// The node to which the request was redirected last.
    var redirectedTo: Int?
    private var done: ((NodeAnswer) -> Void)?
    private var cleanups: [() -> Void] = []

    init(loop: EventLoop, done: @escaping (NodeAnswer) -> Void) {
        self.loop = loop
        self.done = done
    }

    var isOver: Bool { done == nil }

    func limit(to timeout: Duration) {
        after(timeout) { self.fail("no answer within \(ReadableText.span(timeout))") }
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
    func fail(_ reason: String) {
        var answer = NodeAnswer(isSent ? .unknown : .refused, reason + (remark.map { "; \($0)" } ?? ""))
        answer.isFromNode = remark != nil
        answer.unmatchedKey = unmatchedKey
        finish(answer)
    }

    func cancel() {
        done = nil
        while let cleanup = cleanups.popLast() { cleanup() }
    }
}
