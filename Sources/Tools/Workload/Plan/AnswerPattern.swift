import Posix

/// What a node has sent, in the forms in which expressions see it.
struct AnswerText {
    /// Without carriage returns, so that `$` matches at the end of a line in any protocol.
    let plain: String
    /// With line ends as they were sent, and as line feeds alone.
    private let withLineEnds: [String]

    /// - Parameter isLines: whether the last line feed only ends the answer, and begins no empty line.
    init(_ bytes: some Sequence<UInt8>, isLines: Bool = false) {
        // A null byte would end the text in C.
        let raw = bytes.map { $0 == 0 ? UInt8(ascii: " ") : $0 }
        let stripped = raw.filter { $0 != UInt8(ascii: "\r") }
        let hasEnd = isLines && stripped.last == UInt8(ascii: "\n")
        plain = String(decoding: stripped.dropLast(hasEnd ? 1 : 0), as: UTF8.self)
        withLineEnds = [stripped, raw].map { String(decoding: $0, as: UTF8.self) }
    }

    func matches(_ expression: RegularExpression) -> Bool { forms(for: expression).contains(where: expression.matches) }

    func captures(of expression: RegularExpression) -> [String] {
        forms(for: expression).map(expression.captures).max { $0.count < $1.count } ?? []
    }

    private func forms(for expression: RegularExpression) -> [String] {
        [plain] + (expression.namesLineEnd ? withLineEnds : [])
    }
}

/// The value of `yes`, `no`, `missing` or `mismatch`.
enum AnswerPattern {
    case expression(RegularExpression)
    /// Statuses of HTTP, or exit codes of a command.
    case statuses([Int])

    func matches(_ text: AnswerText, status: Int?) -> Bool {
        switch self {
        case .expression(let expression): text.matches(expression)
        case .statuses(let statuses): status.map(statuses.contains) ?? false
        }
    }
}
