import EventLoop
import Posix

/// A call on a file that waits in a ``FileTrap``.
final class TrappedCall {
    private enum State { case held, stopped, released }

    private let call: InterceptedCall
    private let caller: ProcessThread
    private weak var node: NodeCalls?
    private var state = State.held

    init(_ call: InterceptedCall, by caller: ProcessThread, of node: NodeCalls) {
        self.call = call
        self.caller = caller
        self.node = node
    }

    /// False once the caller has been killed.
    var isWaiting: Bool { node?.isWaiting(call) == true }

    func release() {
        if state == .stopped { caller.resumeProcess() } else { node?.resume(call) }
        state = .released
    }

    /// Carries the calls out, and stops their processes before they see the results.
    static func carryOut(_ calls: [TrappedCall], on loop: EventLoop, then done: @escaping () -> Void) {
        let waiting = calls.filter(\.isWaiting)
        for trapped in waiting {
            // The kernel delivers the signal after the call, and before the thread runs any more of its program.
            trapped.caller.stopProcess()
            trapped.state = .stopped
            trapped.node?.resume(trapped.call)
        }
        awaitStop(of: waiting, on: loop, then: done)
    }

    /// Polls until the calling threads have stopped. The kernel notifies only their parent, which may not be the daemon.
    private static func awaitStop(of calls: [TrappedCall], on loop: EventLoop, then done: @escaping () -> Void) {
        let states = calls.map { ThreadState(of: $0.caller.id) }
        guard calls.first?.state == .stopped, states[0] != nil else { return }
        if states.allSatisfy({ $0 == nil || $0 == .stopped }) { return done() }
        _ = loop.schedule(after: .milliseconds(1)) { awaitStop(of: calls, on: loop, then: done) }
    }
}
