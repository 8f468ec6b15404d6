import Basics
import ControlAPI
import HuntStories
import Posix
import Supervision

/// The request that sets the trap of a fault, and the daemon's answers about it.
extension APICall {
    init(settingTrap name: String, for trigger: Fault.Trigger, of kind: Fault.Kind, from sender: NodeName?) {
        self.init(.setTrap, on: name) {
            $0.nth = trigger.nth
            $0.deliversHalf = kind.tearsMessage
            $0.messageType = trigger.type
            $0.sender = sender?.text
            $0.fileOperation = trigger.fileCall?.operation
            $0.file = trigger.fileCall?.file
            $0.newFile = trigger.fileCall?.newFile
            $0.isAfterCall = trigger.isAfterCall
            $0.delay = trigger.delay.map { .milliseconds($0) }
            $0.isAtSectors = trigger.isAcrossSectors
        }
    }
}

extension HeldMessage {
    init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        guard let from = NodeName(typed: try fields.string("from")),
            let to = NodeName(typed: try fields.string("to"))
        else { throw fields.bad("from", "two nodes") }
        self.init(from: from, to: to, name: try fields.string("name"))
        newFile = try fields.optional("new_file", fields.string)
    }
}

extension Fault.Trigger {
    /// Parses the daemon's response to releasing this trap. If the trap delayed a file call, returns a step for the
    /// finding that describes the delay.
    func delayedCalls(in answer: [UInt8], receivedAt now: Duration) throws(DocumentError) -> [ToldStep] {
        let fields = try FieldReader(parsing: answer)
        guard let delay, fields.has("delayed") else { return [] }
        let entry = try FileCallLog.Entry(try fields.object("delayed"))
        let call = "\(entry.call.operation.rawValue) \(entry.call.file == "." ? "its folder" : entry.call.file)"
        let whose = Sentence.possessive(of: entry.node)
        let text: Sentence =
            "the disk holds \(whose) call to \(call), for up to \(ReadableText.span(.milliseconds(delay)))"
        return [ToldStep(at: now - .microseconds(Timestamp.microsecondsNow() - entry.time), text)]
    }
}
