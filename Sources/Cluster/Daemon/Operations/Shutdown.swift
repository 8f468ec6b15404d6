import ClusterFiles
import ControlAPI
import Supervision

/// Takes the cluster down: stops every node before those that it comes after, ends what they have left, and deletes
/// the folders unless they are kept.
package final class Shutdown: Operation {
    package enum Step {
        case stoppingNodes, killingStrays
    }

    enum Event {
        /// No node or hook may start any more.
        case began
        /// Nothing runs. The state is to be kept if any node or folder is left.
        case ended(keepingState: Bool)
    }

    /// How long to wait for killed strays to exit.
    private static let strayTimeout: Duration = .seconds(5)

    private let disposal: Disposal
    private let marks: DataMarks
    private let executor: StepExecutor
    private let waiters: Waiters
    private let report: (Event) -> Void
    private var nodes: [Node] { disposal.nodes.all }
    private var platform: any Platform { disposal.platform }
    /// The nodes that ``LowDescriptorStop`` has stopped before this daemon took over the cluster.
    package var stoppedBefore: [NodeName] = []
    /// The nodes that were running when the first request came; nil before that.
    private var stopping: [Node]?
    /// Whether folders and data are kept. Once any request asks for that, later ones cannot delete them.
    private var keepsData = false
    /// The nodes that `keep_data` protects, unless all requests have said `--volumes`.
    private var protected: [Node] = []
    /// Whether all requests have said `--volumes`, so that nothing goes into the bin.
    private var erases = true
    private var answers: [(DownResult) -> Void] = []
    private var result: DownResult?

    init(
        _ disposal: Disposal,
        _ marks: DataMarks,
        _ executor: StepExecutor,
        _ waiters: Waiters,
        report: @escaping (Event) -> Void
    ) {
        self.disposal = disposal
        self.marks = marks
        self.executor = executor
        self.waiters = waiters
        self.report = report
    }

    package var hasBegun: Bool { stopping != nil }

    /// - Parameter done: called when everything is stopped and deleted; the daemon exits after that turn.
    package func request(keepingData: Bool, withVolumes: Bool = false, done: @escaping (DownResult) -> Void) {
        let answer = { [unowned self] (result: DownResult) in
            var result = result
            if keepsData, !keepingData { result.failed = nodes.map { "\($0.folderPath): \(Disposal.keptByOther)" } }
            done(result)
        }
        if let result { return answer(result) }
        answers.append(answer)
        if keepingData { keepsData = true }
        if !withVolumes {
            erases = false
            protected = marks.nodesOutlastingDown()
        }
        guard stopping == nil else { return }
        stopping = nodes.filter { !$0.lifecycle.isAtRest }
        platform.stopWatchingLogs(areToBeDeleted: !keepingData && protected.isEmpty)
        report(.began)
        executor.begin(.stop(.shutdown), for: nodes)
        // Requests that wait for these nodes get their answers first.
        waiters.once({ true }) { [self] in run(from: .stoppingNodes, waiters) }
    }

    package func isOver(_ step: Step) -> Bool {
        switch step {
        case .stoppingNodes: nodes.allSatisfy(\.lifecycle.isAtRest) && !platform.isRotatingLogs
        case .killingStrays: platform.killStrays()
        }
    }

    package func timeout(of step: Step) -> Duration? { step == .killingStrays ? Self.strayTimeout : nil }

    package func step(after step: Step, hasTimedOut: Bool) -> Step? {
        if step == .stoppingNodes { return .killingStrays }
        if hasTimedOut {
            disposal.events.record(.warning, message: "processes started by nodes have not exited after SIGKILL")
        }
        disposal.store.flush(areToBeDeleted: !keepsData && protected.isEmpty)
        platform.close(after: nodes)
        let stopped = stopping ?? []
        var result = DownResult(stopped: stoppedBefore + stopped.map(\.name), left: [])
        result.killed = stopped.filter { $0.history.stopMishaps.contains(.killed) }.map(\.name)
        result.crashed = stopped.filter { $0.history.stopMishaps.contains(.crashed) }.map(\.name)
        if !keepsData {
            result.kept = protected.filter { !$0.lifecycle.isRemoved }.map(\.name)
            disposal.deleteAll(erasing: erases, &result)
        }
        let isGone = !keepsData && result.failed.isEmpty && !result.lacksRoom && nodes.isEmpty
        report(.ended(keepingState: !isGone || !recordCreation()))
        self.result = result
        for done in exchange(&answers, with: []) { done(result) }
        return nil
    }

    /// Tells the next `up` whether it creates the cluster. Returns false if the state file has to stay for that.
    private func recordCreation() -> Bool {
        guard erases || disposal.nodes.isCreated else { return true }
        do {
            try disposal.store.recordCreation(!erases)
            return true
        } catch {
            DaemonLog.write("\(error)")
            return false
        }
    }
}
