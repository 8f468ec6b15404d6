import Basics
import CommandKit
import ControlAPI
import JSON
import Posix
import Supervision

/// Submits transactions and prints their ids, in order.
struct TransactionSender {
    private static let maxBatchBytes = 256 << 10
    /// Batches grow while they take less than this time, and shrink otherwise. A program that rewrites its file for each
    /// transaction would need seconds for a batch that the built-in node stores at once.
    private static let batchTime: Duration = .milliseconds(200)

    private let client: ControlClient
    private let node: NodeName?
    private let invocation: Invocation
    private var batch: [(number: Int, text: [UInt8])] = []
    /// What the numbers in ``batch`` count.
    private var unit = "line"
    private var batchBytes = 0
    private var batchLines = 1
    /// Kept only for `--json`.
    private var ids: [String] = []
    private var replies: [JSONValue] = []
    private var storedCount = 0
    private var duplicateCount = 0
    private var failureCount = 0
    /// How many of the failures may have been stored all the same, because their node exited before it answered.
    private var uncertainCount = 0

    init(_ client: ControlClient, node: NodeName?, _ invocation: Invocation) {
        self.client = client
        self.node = node
        self.invocation = invocation
    }

    /// Submits one transaction; throws if no node has stored it.
    mutating func send(_ transaction: [UInt8]) throws(Failure) {
        try stored([try client.submit(transaction, to: node)])
    }

    /// Submits each line that is not blank, or each element of a pool file. Reports refused ones without stopping.
    mutating func sendAll(of input: consuming InputLines) throws(Failure) {
        do {
            if try input.beginsWithArrayOfObjects() { try addElements(of: &input) } else { try addLines(of: &input) }
            try sendBatch()
        } catch {
            // Whatever has ended the command, its caller needs to know what is stored.
            if storedCount > 0 { try printDocument() }
            throw error
        }
    }

    private mutating func addLines(of input: inout InputLines) throws(Failure) {
        for number in 1... {
            // A program that writes one line and waits for its id must get it.
            if !input.hasLine { try sendBatch() }
            guard let line = try input.nextLine() else { return }
            try add(line, number)
        }
    }

    private mutating func addElements(of input: inout InputLines) throws(Failure) {
        unit = "transaction"
        var reader = JSONArrayReader()
        var number = 1
        var hasEnded = false
        while true {
            switch Result(catching: { () throws(JSONFileError) in try reader.next() }) {
            case .success(let element?):
                // Wrap each element in a TRANSACTION message. The daemon would otherwise mistake an element with
                // `"type":"TRANSACTION"` and `data` for such a message, and store only its `data`.
                let data = element.map { $0 == UInt8(ascii: "\n") ? UInt8(ascii: " ") : $0 }
                try add(#"{"type":"TRANSACTION","data":"#.utf8 + data + "}".utf8, number)
                number += 1
            case .success(nil):
                if hasEnded { return }
                let piece = try input.nextPiece()
                hasEnded = piece == nil
                reader.append(piece ?? [], isLast: hasEnded)
            case .failure(let error):
                try sendBatch()
                let problem: Sentence =
                    "\(error.description(in: "standard input")). "
                    + "Only the transactions before this position were sent"
                throw Failure(storedCount == 0 ? .failed : .someOnly, problem)
            }
        }
    }

    private mutating func add(_ line: [UInt8], _ number: Int) throws(Failure) {
        if line.allSatisfy({ $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }) { return }
        if batch.count >= batchLines || batchBytes + line.count > Self.maxBatchBytes { try sendBatch() }
        guard line.count <= InputLines.maxLineBytes else {
            return refused(number, "the line is longer than \(InputLines.maxLineBytes) bytes")
        }
        batch.append((number, line))
        batchBytes += line.count
    }

    private mutating func sendBatch() throws(Failure) {
        if batch.isEmpty { return }
        let start = MonotonicClock.now()
        try sendTogether()
        let isQuick = MonotonicClock.now() - start < Self.batchTime
        batchLines = isQuick ? min(max(batchLines, batch.count * 2), BatchReceipt.maxLines) : max(1, batch.count / 2)
        (batch, batchBytes) = ([], 0)
    }

    private mutating func sendTogether() throws(Failure) {
        var receipts: [Receipt] = []
        for (line, result) in zip(batch, try client.submit(batch: batch.map(\.text), to: node)) {
            switch result {
            case .success(let receipt): receipts.append(receipt)
            case .failure(let error):
                refused(line.number, error.message)
                if error.mayBeStored { uncertainCount += 1 }
            }
        }
        try stored(receipts)
    }

    private mutating func refused(_ number: Int, _ reason: Sentence) {
        failureCount += 1
        invocation.console.report(Failure(.failed, "\(unit) \(number): \(reason)"))
    }

    private mutating func stored(_ receipts: [Receipt]) throws(Failure) {
        let new = receipts.map(\.id)
        duplicateCount += receipts.count(where: \.isDuplicate)
        storedCount += new.count
        if invocation.wantsJSON {
            ids += new
            replies += receipts.compactMap(\.reply)
        } else if !new.isEmpty {
            try invocation.console.print(
                receipts.map { $0.reply.map { ReadableText.harmless($0.text()) } ?? $0.id }.joined(separator: "\n")
            )
        }
    }

    private func printDocument() throws(Failure) {
        guard invocation.wantsJSON else { return }
        var members: JSONObject = ["ids": .array(ids.map(JSONValue.string))]
        if !replies.isEmpty { members["replies"] = .array(replies) }
        try invocation.console.print(.object(members))
    }

    /// Prints the ids if the output is JSON; throws if some transactions were not stored.
    func finish() throws(Failure) {
        try printDocument()
        if duplicateCount > 0 {
            let share = "already stored: \(duplicateCount) of \(storedCount) transactions"
            invocation.console.note(storedCount == 1 ? Send.duplicateNote : share)
        }
        guard failureCount > 0 else { return }
        // The status only chooses the wording. If the daemon does not answer, the user still has to see the count.
        let areRequests = (try? client.status())?.takesTransactions == false
        let all = ReadableText.count(failureCount + storedCount, areRequests ? "request" : "transaction")
        let code: ExitCode = storedCount == 0 ? .failed : .someOnly
        if areRequests { throw Failure(code, "\(failureCount) of \(all) failed") }
        let refusedCount = failureCount - uncertainCount
        var lines: [Sentence] = []
        if refusedCount > 0 {
            lines.append("\(refusedCount) of \(all) \(refusedCount == 1 ? "was" : "were") not stored")
        }
        if uncertainCount > 0 {
            lines.append(
                "\(uncertainCount) of \(all) may or may not be stored, because a node exited before it answered"
            )
        }
        let advice: Sentence = "Send the same input again; the built-in node does not store a transaction twice"
        throw Failure(code, lines.joined(separator: "\n"), advice: uncertainCount > 0 ? advice : nil)
    }
}
