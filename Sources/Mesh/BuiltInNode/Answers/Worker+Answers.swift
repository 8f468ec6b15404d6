import Gossip
import Posix
import Transport

/// Answers the submitters of transactions when the disk has them.
///
/// One synchronisation runs at a time, on another thread. The transactions that arrive meanwhile share the next one, so
/// the number of synchronisations does not grow with the number of clients.
extension Worker {
    /// Sends the answers that are due, and starts the synchronisation that the others need. Call this at the end of a turn.
    func sendAnswers() {
        sendDueAnswers()
        if pendingAnswers.isEmpty { return }
        // Peers and readers get the transactions first, because waking the other thread takes time.
        transport.flush()
        beginSynchronisation()
        if poolFile.failure != nil || pendingAnswers.isFull { sendAllAnswers() } else { sendDueAnswers() }
    }

    /// Waits for the disk, and sends all answers. If the disk fails, each SUCCESS becomes an ERROR.
    func sendAllAnswers() {
        if pendingAnswers.isEmpty { return }
        // The open file of a displaced pool is no longer the one that the next process would load.
        if !problems.isPoolDisplaced {
            do throws(SystemCallError) {
                try poolFile.synchronise(with: folder.descriptor)
                return sendDueAnswers()
            } catch {
                poolFailed(error)
            }
        }
        let cause = poolFile.failure.map { "\($0)" } ?? "it was changed or removed"
        let failure = SubmissionAnswer.rejected(.notSynchronised("transactions.json: \(cause)"))
        while let answers = pendingAnswers.takeOldest(isOnDisk: { _ in true }) {
            send(answers.map { ($0.submitter, $0.answer.isSuccess ? failure : $0.answer) })
        }
    }

    private func sendDueAnswers() {
        while let answers = pendingAnswers.takeOldest(isOnDisk: { poolFile.isOnDisk(upTo: $0) }) { send(answers) }
    }

    private func send(_ answers: [PendingAnswers.Answer]) {
        var client: Connection?
        var message: [UInt8] = []
        for (submitter, answer) in answers {
            switch submitter {
            case .link(let link):
                if client?.id != link.number { client = transport.connection(link.number) }
                message.removeAll(keepingCapacity: true)
                answer.appendMessage(to: &message)
                client?.send(text: message)
            case .request(let number):
                waiting.removeValue(forKey: number)?.answer(answer, worker: self)
            case .handover:
                break
            }
        }
    }
}
