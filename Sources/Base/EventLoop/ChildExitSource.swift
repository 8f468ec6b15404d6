import Basics
import Posix

/// Reports the exit of a process.
package final class ChildExitSource: EventSource {
    package let process: ProcessHandle
    private let loop: EventLoop
    private let handler: (ExitStatus?) -> Void

    /// - Parameter handler: called once when the process has exited and is reaped, so its id may already be reused. The
    ///   status is nil for a process that is not our child.
    package init(
        _ process: consuming ProcessHandle,
        loop: EventLoop,
        handler: @escaping (ExitStatus?) -> Void
    ) throws(SystemCallError) {
        self.process = process
        self.loop = loop
        self.handler = handler
        super.init()
        try loop.register(self.process.descriptor.rawValue, source: self, interest: .readable)
    }

    /// Stops watching. The process keeps running, and the loop will not reap it.
    package func cancel() {
        loop.deregister(self)
    }

    package override func ready(_ readiness: Readiness) {
        do {
            switch try process.reap() {
            case .running: return
            case .ended(let status): finish(status)
            case .notOurChild: finish(nil)
            }
        } catch {
            // The pidfd was readable, so the process has exited, even if its status cannot be read.
            finish(nil)
        }
    }

    private func finish(_ status: ExitStatus?) {
        loop.deregister(self)
        handler(status)
    }
}
