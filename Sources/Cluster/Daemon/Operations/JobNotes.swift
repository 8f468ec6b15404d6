import Basics
import ControlAPI
import Planning

/// Tells the user which jobs a request runs or holds back, and why.
struct JobNotes {
    let nodes: NodeRegistry
    let events: EventLog
    let plan: ChangePlan

    /// Records an event for each job that runs or is skipped, and returns the messages that the command prints.
    func announce() -> [Sentence] {
        let awaited = Set(plan.steps.flatMap(\.awaitedJobs))
        var notes: [Sentence] = []
        for job in nodes.all where job.isJob {
            if awaited.contains(job.name), job.isRunningJob {
                let wait: Sentence = "waiting for the job \(job.role ?? ""), which has to finish first"
                notes.append(Advice.stop([job]).instruction("\(wait). To stop waiting, stop the job"))
            }
            if let note = announceDecision(on: job) { notes.append(note) }
        }
        return notes.distinct
    }

    private func announceDecision(on job: Node) -> Sentence? {
        if let text = plan.jobs[job.name]?.announcement(of: job) {
            events.record(.nodeState, node: job.name, message: "\(node: job.name): \(text)")
            return Sentence(text)
        }
        if plan.skips(job.name) {
            // Commands that wait for the cluster learn from this event that they need not wait for the job.
            let message: Sentence = "\(node: job.name): skipped"
            events.record(.nodeState, node: job.name, message: message, state: .stopped, isDone: true)
        }
        return plan.heldJobs[job.name]?.announcement(of: job)
    }
}

extension JobObstacle {
    /// Returns the message that says why a job does not run, with the command that runs it.
    func announcement(of job: Node) -> Sentence {
        let reason =
            switch self {
            case .existingCluster: "a job with `job: once` starts by itself only in the `up` that creates the cluster"
            case .oldData(let data): "\(data.role) may already have data, such as \(ReadableText.harmless(data.path))"
            case .failure: "it has `job: once`, and its last run has not succeeded"
            }
        return "not running the job `\(job.role ?? job.name.text)`, because \(reason)\n"
            + Advice.start([job]).offered("If your data still needs the job, start it yourself")
    }
}
