import HuntModel
import Hashing
import Posix

/// Decides what a node's answer means. In doubt it is `unknown`, which accuses nobody.
struct AnswerRules {
    var isRead = false
    var yes: RegularExpression?
    var no: RegularExpression?
    var each: RegularExpression?
    var decodesBase64 = false

    /// Returns bytes as expressions see them: without carriage returns, and without null bytes, which end a text in C.
    static func text(_ bytes: some Sequence<UInt8>) -> String {
        String(
            decoding: bytes.filter { $0 != UInt8(ascii: "\r") }.map { $0 == 0 ? UInt8(ascii: " ") : $0 },
            as: UTF8.self
        )
    }

    /// Returns the meaning of lines or of a message; nil if the answer is still to come.
    func answer(toMessage text: String) -> NodeAnswer? {
        guard yes?.matches(text) == true || no?.matches(text) == true else { return nil }
        return answer(text, presuming: .acknowledged, quote: text)
    }

    func answer(toStatus status: Int, body: String) -> NodeAnswer {
        let quote = "HTTP \(status) \(body)"
        return switch status {
        case 200..<300: answer(body, presuming: .acknowledged, quote: quote)
        case 404 where isRead && no?.matches(body) != true: NodeAnswer(.acknowledged, quote)
        // Servers send these after they have given up waiting for a write.
        case 408, 499: answer(body, presuming: .unknown, quote: quote)
        case 400..<500: NodeAnswer(.refused, quote)
        default: answer(body, presuming: .unknown, quote: quote)
        }
    }

    /// - Parameter outcome: the meaning of the status or the exit code alone.
    func answer(_ text: String, presuming outcome: Outcome, quote: String) -> NodeAnswer {
        let saysYes = yes?.matches(text)
        if no?.matches(text) == true {
            let isAmbiguous = saysYes == true && outcome == .acknowledged
            return isAmbiguous ? NodeAnswer(.unknown, "both yes and no match: \(quote)") : NodeAnswer(.refused, quote)
        }
        guard outcome == .acknowledged else { return NodeAnswer(outcome, quote) }
        guard saysYes != false else { return NodeAnswer(.unknown, "yes does not match: \(quote)") }
        guard isRead else { return NodeAnswer(.acknowledged, quote) }
        guard let values = values(in: text) else { return NodeAnswer(.unknown, "a value is not base64: \(quote)") }
        return NodeAnswer(.acknowledged, quote, values: values)
    }

    private func values(in text: String) -> [String]? {
        let found = each?.captures(in: text) ?? Self.valueWords(in: text)
        guard decodesBase64 else { return found }
        let decoded = found.compactMap { Base64.decode($0) }
        return decoded.count == found.count ? decoded.map { String(decoding: $0, as: UTF8.self) } : nil
    }

    /// Returns each word such as `v12` once: `{"v12": "v12"}` holds one value.
    private static func valueWords(in text: String) -> [String] {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        var seen: Set<String> = []
        return text.utf8.split { !digits.contains($0) && !letters.contains($0 | 0x20) }
            .filter { $0.count > 1 && $0.first == UInt8(ascii: "v") && $0.dropFirst().allSatisfy(digits.contains) }
            .map { String(decoding: $0, as: UTF8.self) }
            .filter { seen.insert($0).inserted }
    }
}
