import Basics
import Posix

package enum Browser {
    /// How long to wait for xdg-open to fail. It may also stay as long as the browser.
    private static let timeout: Duration = .seconds(2)

    /// Opens a file or an address in the user's browser.
    ///
    /// - Parameter url: what the user should open if that fails.
    package static func open(_ target: String, named url: String) throws(Failure) {
        let request = SpawnRequest(
            command: "xdg-open",
            arguments: [target],
            environment: CurrentProcess.environment(),
            standing: .sessionLeader
        )
        let opener = try spawn(request, url)
        let deadline = MonotonicClock.now() + timeout
        guard try reporting(Readable.wait(for: [opener.descriptor.rawValue], until: deadline)),
            case .ended(let status) = try reporting(opener.reap()), !status.isSuccess
        else { return }
        throw cannotOpen(url, "xdg-open has found none (\(status))")
    }

    private static func spawn(_ request: SpawnRequest, _ url: String) throws(Failure) -> ProcessHandle {
        do {
            return try request.spawn()
        } catch {
            throw cannotOpen(url, "\(error)")
        }
    }

    private static func cannotOpen(_ url: String, _ reason: String) -> Failure {
        Failure(.failed, "cannot open a browser: \(reason)", advice: "Open this address yourself: \(url)")
    }
}
