import Basics
import EventLoop
import Gossip

/// Keeps the command of `mesh.validate` running, and passes transactions and verdicts between it and the node.
///
/// A validator that exits, hangs or answers nonsense is replaced by a new process. The transactions that were waiting
/// for it are refused, because one of them may be the cause, and would break the next process too.
final class Validator {
    /// How long the validator may give no verdict while transactions wait.
    private static let timeout: Duration = .seconds(10)
    /// The validator counts as slow when a transaction has waited this long.
    private static let slowTime: Duration = .seconds(1)
    /// The pause before a restart doubles within this range. The first restart after a verdict has no pause.
    private static let restartPauses = Duration.milliseconds(100)...Duration.seconds(5)
    /// How long a failure is reported at least.
    private static let failureLifetime: Duration = .seconds(30)
    private static let maxQuotedBytes = 200

    private unowned let worker: Worker
    private let command: String
    private var loop: EventLoop { worker.loop }
    /// Nil during the pause before a restart.
    private var process: ValidatorProcess?
    private lazy var restartTimer = DeadlineTimer(loop) { [unowned self] in start() }
    private lazy var silenceTimer = DeadlineTimer(loop) { [unowned self] in checkSilence() }
    private var lastVerdictAt = Instant.origin
    /// The last lines that the current process has written to standard error.
    private var remarks: [String] = []
    private var failure: (text: String, time: Instant)?
    private var nextPause = Duration.zero

    init(_ command: String, of worker: Worker) {
        self.command = command
        self.worker = worker
    }

    /// What `status` says about the validator; nil if it works.
    var problem: String? {
        if let failure, lastVerdictAt <= failure.time || loop.now - failure.time < Self.failureLifetime {
            let state = process == nil ? "accepts no transactions until it has restarted it" : "has restarted it"
            return "\(failure.text). The node \(state)"
        }
        guard let since = worker.node.validation?.waitingSince, loop.now - since >= Self.slowTime else { return nil }
        return "the validator is slow, so clients have to wait"
    }

    func start() {
        remarks = []
        do {
            let settings = worker.settings
            process = try ValidatorProcess(command, in: settings.folder, as: settings.name, loop: loop) {
                [unowned self] in handle($0)
            }
        } catch {
            nextPause = max(nextPause, Self.restartPauses.lowerBound)
            fail("cannot be started: \(error)")
        }
    }

    func stop() {
        restartTimer.cancel()
        process.take()?.end()
        worker.node.validatorFailed("the node is stopping")
    }

    /// Passes on the transactions that have arrived, and makes their senders wait if too many have. Call this at the
    /// end of each turn, before the batch is stored.
    func turnEnded() {
        worker.execute(worker.node.identifyArrivals(now: loop.now))
        if let process {
            process.write(worker.node.takeValidationRequests())
            if worker.flow.isValidatorBehind, lastVerdictAt == loop.now { process.gatherOutput() }
        } else {
            worker.node.validatorFailed(worker.isStopping ? "the node is stopping" : failure?.text ?? "")
        }
        if !silenceTimer.isSet { silenceTimer.set(to: silenceDeadline) }
        if worker.node.validation?.isLong == true { worker.flow.isValidatorBehind = true }
        if worker.flow.isValidatorBehind, worker.node.validation?.isShort == true { worker.validatorCaughtUp() }
    }

    private func handle(_ event: ValidatorProcess.Event) {
        switch event {
        case .output(let line):
            do {
                worker.execute(try worker.node.receivedVerdict(line, now: loop.now))
                lastVerdictAt = loop.now
                nextPause = .zero
            } catch {
                remarks = []
                fail("has printed a line that \(error): \(Self.quoted(line)). \(error.advice)")
            }
        case .remark(let line):
            worker.log.write(.info, "validator: \(line)")
            if !line.allSatisfy(\.isWhitespace) { remarks.append(line) }
            if remarks.count > ErrorLine.searchedLines { remarks.removeFirst() }
        case .exited(let status):
            fail("has exited" + (status.map { " (\($0))" } ?? ""))
        }
    }

    private var silenceDeadline: Instant {
        worker.node.validation?.waitingSince.map { max($0, lastVerdictAt) + Self.timeout } ?? .distantFuture
    }

    private func checkSilence() {
        guard silenceDeadline <= loop.now else { return }
        let seconds = Self.timeout.components.seconds
        fail(
            "has not answered for \(seconds) seconds. It may be stuck, or it does not flush its output after each line"
        )
    }

    /// - Parameter event: what the validator has done, as the rest of a sentence about it.
    private func fail(_ event: String) {
        process.take()?.end()
        let remark = ErrorLine.telling(in: remarks).map { ". It has reported: \(Self.quoted($0.utf8))" }
        let text = "the validator \(event)" + (remark ?? "")
        failure = (text, loop.now)
        worker.log.write(.error, text)
        worker.node.validatorFailed(text)
        worker.supervisor?.poolChanged()
        restartTimer.set(after: nextPause)
        nextPause = min(max(nextPause * 2, Self.restartPauses.lowerBound), Self.restartPauses.upperBound)
    }

    private static func quoted(_ line: some Sequence<UInt8>) -> String {
        ReadableText.harmless(String(decoding: Array(line.prefix(maxQuotedBytes)), as: UTF8.self))
    }
}
