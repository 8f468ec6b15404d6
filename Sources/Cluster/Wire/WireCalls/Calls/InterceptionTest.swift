import Basics
import Glibc
import Posix

/// Finds out whether this machine lets a process intercept the calls of its child, by trying it.
package final class InterceptionTest {
    /// The hidden verb that calls ``makeCall()``.
    package static let verb = "test-interception"
    private static let timeout: Duration = .seconds(2)

    private let process: ProcessHandle
    private let calls: InterceptedCalls

    /// Starts the child. The caller can do other work while it loads.
    package init() throws(WireObstacle) {
        var intercepted: InterceptedCalls?
        let process: ProcessHandle
        do {
            let request = SpawnRequest(command: try CurrentProcess.pathOfThisBuild(), arguments: [Self.verb])
            process = try request.spawn(intercepting: [.connect]) { _, calls in intercepted = consume calls }
        } catch {
            throw WireObstacle(error)
        }
        guard let intercepted else { preconditionFailure("a process with a filter has calls") }
        self.process = process
        calls = intercepted
    }

    /// Reads the address and the socket of the child's call, as for a node's call, and ends the child.
    package func finish() throws(WireObstacle) {
        let result = Result { () throws(SystemCallError) in try inspectCall() }
        do throws(SystemCallError) {
            try process.send(.kill)
            _ = try process.waitForEnd()
            try result.get()
        } catch {
            throw WireObstacle(error)
        }
    }

    private func inspectCall() throws(SystemCallError) {
        guard try Readable.wait(for: [calls.descriptor.rawValue], until: MonotonicClock.now() + Self.timeout),
            let call = try calls.next()
        else { throw SystemCallError("connect", "the test of interception", code: ETIMEDOUT) }
        _ = try call.address()
        _ = try calls.descriptor(of: call)
    }

    /// Makes the call that the parent waits for. Connecting a UDP socket sends nothing.
    package static func makeCall() throws(SystemCallError) {
        let address = SocketAddress.loopbackIPv4(port: 9)
        _ = try Datagram.socket(for: address).connect(to: address)
    }
}
