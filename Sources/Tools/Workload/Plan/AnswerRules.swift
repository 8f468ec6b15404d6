import Basics
import Hashing
import HuntModel
import Posix

/// Decides what a node's answer means. In doubt it is `unknown`, which accuses nobody.
struct AnswerRules {
    enum Purpose: String, CaseIterable { case write, read, cas }

    /// What an answer holds, unless `each` says where to find it.
    enum Content {
        case nothing
        /// Words such as `v12`, each once: `{"v12": "v12"}` holds one value.
        case distinctValues
        /// Words such as `v12`, as often as they occur.
        case values
        case numbers
        /// The whole answer is one id.
        case id
    }

    /// The statuses with which a server may name the next page after it has done a write (RFC 9110, section 15.4).
    static let redirectsAfterWrite = 301...303

    var purpose = Purpose.write
    var content = Content.nothing
    var yes: AnswerPattern?
    var no: AnswerPattern?
    /// `missing` of a read, or `mismatch` of a compare-and-set.
    var notFound: AnswerPattern?
    var each: RegularExpression?
    var decodesBase64 = false

    /// Returns the meaning of lines or of a message; nil if the answer is still to come.
    func answer(toMessage text: AnswerText) -> NodeAnswer? {
        guard [yes, no, notFound].contains(where: { $0?.matches(text, status: nil) == true }) else { return nil }
        return answer(text, presuming: .acknowledged, quote: text.plain)
    }

    func answer(toStatus status: Int, body: AnswerText) -> NodeAnswer {
        let quote = "HTTP \(status) \(body.plain)"
        let presumed: Outcome =
            switch status {
            case 200..<300: .acknowledged
            case _ where acknowledges(redirect: status, body: body): .acknowledged
            // Servers send these after they have given up waiting for a write.
            case 408, 499: .unknown
            case 400..<500: .refused
            default: .unknown
            }
        let isUsualNotFound = purpose == .read && status == 404 || purpose == .cas && status == 412
        var answer =
            if isUsualNotFound, no?.matches(body, status: status) != true {
                notFound(quote)
            } else {
                meaning(of: body, status: status, presuming: presumed, quote: quote)
            }
        answer.raw = NodeAnswer.Raw(body.plain, status: status, isHTTP: true)
        return answer
    }

    /// Returns whether a redirect says that a write is done. Many web programs answer a form with the page to show next.
    func acknowledges(redirect status: Int, body: AnswerText) -> Bool {
        purpose != .read && Self.redirectsAfterWrite.contains(status) && yes?.matches(body, status: status) == true
    }

    /// - Parameter outcome: the meaning of the status or the exit code alone.
    func answer(_ text: AnswerText, status: Int? = nil, presuming outcome: Outcome, quote: String) -> NodeAnswer {
        var answer = meaning(of: text, status: status, presuming: outcome, quote: quote)
        answer.raw = NodeAnswer.Raw(text.plain, status: status)
        return answer
    }

    private func meaning(of text: AnswerText, status: Int?, presuming outcome: Outcome, quote: String) -> NodeAnswer {
        if notFound?.matches(text, status: status) == true { return notFound(quote) }
        let saysYes = yes?.matches(text, status: status)
        if no?.matches(text, status: status) == true {
            let isAmbiguous = saysYes == true && outcome == .acknowledged
            return isAmbiguous ? NodeAnswer(.unknown, "both yes and no match: \(quote)") : NodeAnswer(.refused, quote)
        }
        guard outcome == .acknowledged else { return NodeAnswer(outcome, quote) }
        guard saysYes != false else {
            var answer = NodeAnswer(.unknown, "yes does not match: \(quote)")
            answer.unmatchedKey = "yes"
            return answer
        }
        guard let values = values(in: text) else { return NodeAnswer(.unknown, "a value is not base64: \(quote)") }
        var answer = NodeAnswer(.acknowledged, quote, values: values)
        if values.isEmpty, each != nil, seemsToHoldValue(text.plain) { answer.unmatchedKey = "each" }
        return answer
    }

    /// In base64, every value of the hunt begins with `dj`.
    private func seemsToHoldValue(_ text: String) -> Bool {
        !content.values(in: text).isEmpty || decodesBase64 && NodeAnswer.words(of: text).contains { $0.hasPrefix("dj") }
    }

    private func notFound(_ quote: String) -> NodeAnswer {
        NodeAnswer(purpose == .read ? .acknowledged : .mismatch, quote)
    }

    private func values(in text: AnswerText) -> [String]? {
        guard let found = each.map(text.captures) else { return content.values(in: text.plain) }
        guard decodesBase64 else { return found }
        let decoded = found.compactMap { Base64.decode($0) }
        return decoded.count == found.count ? decoded.map { String(decoding: $0, as: UTF8.self) } : nil
    }
}

extension AnswerRules.Content {
    fileprivate func values(in text: String) -> [String] {
        switch self {
        case .nothing: return []
        case .values: return Self.words(in: text, startingWith: "v")
        case .distinctValues: return Self.words(in: text, startingWith: "v").distinct
        case .numbers: return Self.words(in: text, startingWith: "")
        case .id:
            let id = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            return id.isEmpty ? [] : [id]
        }
    }

    /// Returns the words that are a prefix and digits.
    private static func words(in text: String, startingWith prefix: String) -> [String] {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        let length = prefix.utf8.count
        return text.utf8.split { !digits.contains($0) && !letters.contains($0 | 0x20) }
            .filter {
                $0.count > length && $0.starts(with: prefix.utf8) && $0.dropFirst(length).allSatisfy(digits.contains)
            }
            .map { String(decoding: $0, as: UTF8.self) }
    }
}
