import Basics
import ControlAPI
import Supervision

/// The seal around one run of a job that has started by itself.
struct JobSeal {
    private static let searchedLines = 200

    let seal: CommandSeal

    /// - Throws: if this machine cannot enforce all of the seal.
    init(around job: Node, among nodes: [Node], canIntercept: Bool) throws(SpawnFailure) {
        do {
            seal = try CommandSeal(named: job.name.text, in: job, among: nodes, canIntercept: canIntercept)
        } catch {
            throw Self.refusal(because: "\(error)")
        }
        if let obstacle = seal.obstacle { throw Self.refusal(because: obstacle) }
    }

    private static func refusal(because reason: String) -> SpawnFailure {
        .permanent(
            "a job with `job: once` starts by itself only inside a seal, which keeps it away from other databases. "
                + "This machine cannot make the seal: \(reason). If you start the job yourself, it needs no seal"
        )
    }

    /// Warns if the seal has refused something. Call this before the job learns of its exit.
    func finish(after status: ExitStatus, of job: Node) {
        let log = job.latestOutput(lines: Self.searchedLines)
        guard let attempt = seal.finish(after: log, in: job), job.state != .stopping else { return }
        let purpose: Sentence =
            attempt.isAtLocalServer
            ? "If that is the wrong server, correct the job's address. If it is the right one, start the job yourself"
            : "If the job has to do that, start it yourself"
        job.warn(
            "\(attempt.text), but a job that starts by itself can reach only the nodes of this cluster and their folders",
            advice: Advice.start([job]).offered(purpose)
        )
        // A job that is being stopped does not count as done.
        if attempt.isAtLocalServer, status.isSuccess { job.stop(for: .request) }
    }
}
