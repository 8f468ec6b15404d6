import Basics
import ClusterFiles
import ControlAPI

/// Tells the user which jobs an `up` or an `add` runs or skips, and why.
struct JobNotes {
    let nodes: NodeRegistry
    let events: EventLog
    let plan: UpPlan

    /// Records an event for each job that runs or is skipped, and returns the notes for the command.
    func announce() -> [Sentence] {
        let awaited = Set(plan.steps.flatMap(\.awaitedJobs))
        var notes: [Sentence] = []
        for job in nodes.all where job.isJob {
            let role = job.role ?? ""
            if awaited.contains(job.number), job.isRunningJob {
                notes.append(
                    Advice.stop([job]).instruction(
                        "waiting for the job \(role), which has to finish first. To stop waiting, stop the job"
                    )
                )
            }
            if let note = announceDecision(on: job) { notes.append(note) }
            if plan.jobs[job.number] == .first, job.jobKind == .whenChanged, nodes.all.contains(where: \.isMarked) {
                notes.append(
                    "the job `\(role)` has `job: true`, so it runs again whenever you edit it. "
                        + "Running it again may overwrite data that you keep with `keep_data`. "
                        + "If the job must run only once, for example to load initial data, write `job: once`. "
                        + "If it is safe to run at every `up`, as a migration is, write `job: always`"
                )
            }
        }
        return notes.distinct
    }

    private func announceDecision(on job: Node) -> Sentence? {
        if let text = plan.jobs[job.number]?.announcement(of: job) {
            events.record(.nodeState, node: job.name, message: "\(node: job.name): \(text)")
            return Sentence(text)
        }
        if let obstacle = plan.skippedJobs[job.number] {
            // Commands that wait for the cluster learn from this event that they need not wait for the job.
            events.record(
                .nodeState,
                node: job.name,
                message: "\(node: job.name): skipped",
                state: .stopped,
                isDone: true
            )
            return obstacle.announcement(of: job)
        }
        let takenBack = plan.create.filter { $0.folder != .fromTemplate }.map(\.settings)
        let hasDataBack = takenBack.contains { $0.number == job.number || job.wanted.comesAfter($0) }
        guard job.isDone, hasDataBack, !job.wanted.runsOnRequest else { return nil }
        return Advice.start([job]).offered(
            "the job \(job.role ?? "") has already run, so `up` does not repeat it. "
                + "If its results are missing from the nodes' data, start it yourself"
        )
    }
}
