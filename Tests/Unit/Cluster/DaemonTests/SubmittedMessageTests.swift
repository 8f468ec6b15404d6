import ControlAPI
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct SubmittedMessageTests {
    @Test func dataIsWrappedAsItIs() throws {
        let data = #"{ "amount": 1.50, "big": 12345678901234567890 }"#
        let message = try Submission(Array(data.utf8)).transactionMessage
        #expect(message == #"{"type":"TRANSACTION","data":\#(data)}"#)
    }

    @Test func messagesPassUnchanged() throws {
        let message = #"{"type":"TRANSACTION","data":{"a":1}}"#
        #expect(try Submission(Array(message.utf8)).transactionMessage == message)
    }

    @Test func dataThatHasATypeIsStillData() throws {
        let data = #"{"type":"TRANSACTION"}"#
        #expect(try Submission(Array(data.utf8)).transactionMessage.hasPrefix(#"{"type":"TRANSACTION","data":{"#))
    }

    @Test(arguments: ["", "[]", "3", "{", "{\"a\":1,\"a\":2}"])
    func otherBodiesAreRefused(_ body: String) {
        let error = #expect(throws: APIError.self) { try Submission(Array(body.utf8)).transactionMessage }
        #expect(error?.code == .badRequest)
    }
}
