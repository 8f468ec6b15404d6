import EventLoop
import Posix

/// Looks up host names on other threads, so that the event loop never waits for a name server.
final class NameResolver {
    typealias Answer = Result<[SocketAddress], HostLookupError>

    /// The most lookups at a time. Each has its own thread.
    private static let maxLookups = 8

    private struct Request {
        let host: String
        let port: UInt16
        /// Returns whether the answer is still needed.
        let isWanted: () -> Bool
        let answer: (Answer) -> Void
    }

    private let loop: EventLoop
    private var waiting: ArraySlice<Request> = []
    private var running = 0

    init(loop: EventLoop) {
        self.loop = loop
    }

    /// - Parameters:
    ///   - isWanted: returns whether the answer is still needed. Called before the lookup starts.
    ///   - answer: called in a later turn of the loop.
    func find(_ host: String, port: UInt16, isWanted: @escaping () -> Bool, answer: @escaping (Answer) -> Void) {
        waiting.append(Request(host: host, port: port, isWanted: isWanted, answer: answer))
        startNext()
    }

    private func startNext() {
        while running < Self.maxLookups, let question = waiting.popFirst() {
            if !question.isWanted() { continue }
            do throws(SystemCallError) {
                let search = try Lookup(question.host, port: question.port, loop: loop) { [weak self] answer in
                    self?.running -= 1
                    question.answer(answer)
                    self?.startNext()
                }
                try search.begin()
                running += 1
            } catch {
                let problem = HostLookupError(host: question.host, reason: "\(error)")
                loop.schedule(at: loop.now) { question.answer(.failure(problem)) }
            }
        }
    }

    /// One lookup. The loop retains it until the answer has arrived.
    private final class Lookup: EventSource {
        private let lookup: HostLookup
        private let port: UInt16
        private let loop: EventLoop
        private let done: (Answer) -> Void

        init(
            _ host: String,
            port: UInt16,
            loop: EventLoop,
            done: @escaping (Answer) -> Void
        ) throws(SystemCallError) {
            lookup = try HostLookup(host)
            self.port = port
            self.loop = loop
            self.done = done
        }

        func begin() throws(SystemCallError) {
            try loop.register(lookup.descriptor.rawValue, source: self, interest: .readable)
        }

        override func ready(_ readiness: Readiness) {
            let answer: Answer
            do {
                guard let addresses = try lookup.answer(port: port) else { return }
                answer = .success(addresses)
            } catch {
                answer = .failure(error)
            }
            loop.deregister(self)
            done(answer)
        }
    }
}
