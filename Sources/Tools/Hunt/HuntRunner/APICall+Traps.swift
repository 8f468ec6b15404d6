import Basics
import ClusterConfig
import ControlAPI
import HuntStories
import Posix

/// The request that sets the trap of a fault, and the daemon's answers about it.
extension APICall {
    init(settingTrap name: String, for trigger: Fault.Trigger, of kind: Fault.Kind, from sender: Int?) {
        self.init(
            .setTrap,
            on: name,
            [
                "nth": trigger.nth, "half": kind.tearsMessage, "type": trigger.type, "from": sender,
                "call": trigger.fileCall?.operation.rawValue, "file": trigger.fileCall?.file,
                "after": trigger.isAfterCall, "delay": trigger.delay.map { Double($0) / 1_000 },
                "sectors": trigger.isAcrossSectors, "new_file": trigger.fileCall?.newFile,
            ]
        )
    }
}

extension HeldMessage {
    init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        guard let from = NodeName.number(in: try fields.string("from")),
            let to = NodeName.number(in: try fields.string("to"))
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
