import Basics
import ClusterFiles
import ControlAPI
import Posix
import Supervision
import WireCalls

/// The seal around one run of a job that has started by itself. A seed may point at the database of another checkout.
struct JobSeal {
    private static let searchedLines = 200

    let seal: Seal
    private let barrier: WriteBarrier

    /// - Parameter canIntercept: whether this machine is already known to let the daemon intercept calls.
    /// - Throws: if this machine cannot enforce all of the seal.
    init(around job: Node, among nodes: [Node], canIntercept: Bool) throws(SpawnFailure) {
        let made: (seal: Seal, barrier: WriteBarrier?)
        do {
            if !canIntercept { try InterceptionTest().finish() }
            made = try Seal.make(
                aroundJob: job.name,
                opening: job.configuration.plan.allowedOutside,
                and: nodes.map(\.folderPath),
                in: job.services.layout
            )
        } catch {
            throw Self.refusal(because: "\(error)")
        }
        guard let barrier = made.barrier else {
            throw Self.refusal(because: "this system offers neither mount namespaces nor Landlock")
        }
        seal = made.seal
        self.barrier = barrier
    }

    private static func refusal(because reason: String) -> SpawnFailure {
        .permanent(
            "a job with `job: once` starts by itself only if it can be kept from reaching other databases. "
                + "That is not possible here: \(reason). If you start the job yourself, it needs no such protection"
        )
    }

    func close(around request: inout SpawnRequest) { seal.close(around: &request, with: barrier) }

    /// Deletes the seal's folder. Warns if the seal has refused something.
    ///
    /// Call this before the job learns of its exit.
    func finish(after status: ExitStatus, of job: Node) {
        let log = LogFile(of: job.name, at: job.logPath, timeout: .zero).tail(lines: Self.searchedLines).map(\.text)
        let printed = RefusedWrite(in: log, of: job.name, workingIn: job.workingPath, behind: seal)
        let refusals = seal.refusals()
        DaemonLog.noting { try Tree.deleteAny(seal.folder) }
        let server = refusals.first { [.localServer, .unixSocket].contains($0.kind) }
        let write = printed?.isCertain == true ? "tried to write a file" : nil
        guard job.state != .stopping, let attempt = server?.attempt ?? write ?? refusals.first?.attempt else { return }
        let purpose: Sentence =
            server == nil
            ? "If the job has to do that, start it yourself"
            : "Point the job at this cluster. Or let it change the data of that server"
        job.warn(
            "\(attempt), but a job that starts by itself can reach only the nodes of this cluster and their folders",
            advice: Advice.start([job]).offered(purpose)
        )
        // A script may hide the error of its database client, and exit with 0. A job that is being stopped does not
        // count as done. Other refusals are often harmless: many tools write a log, or ask the Internet for updates.
        if server != nil, status.isSuccess { job.stop(for: .request) }
    }
}
