import Basics
import HuntStories
import JSON
import MaelstromModel

/// `unique-ids`: no two clients get the same id.
struct UniqueIDsWorkload: MaelstromWorkload {
    let checker: any Checker = UniqueChecker()
    let replies: [String: KeyValuePairs<String, ReplyShape>] = ["generate": ["id": .anything]]
    let usualFaults: [Fault.Kind] = [.pause]

    func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        request(for: .write("1"), key: ClientRequest.key(1))
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        Request(operation: operation, body: ["type": "generate"])
    }

    /// An id may be any JSON, and `1` is another id than `"1"`.
    func values(in reply: JSONValue) -> [String] { [(reply["id"] ?? .null).normalised.text()] }
}
