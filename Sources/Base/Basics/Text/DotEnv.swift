/// The settings in a `.env` file.
///
/// The format has no standard, and a node's program may read the same file with Node's `--env-file` or a dotenv
/// library. So no line is an error: one that is unreadable, or that those readers disagree on, gets a remark and affects
/// no other line. docs/reference/files.md lists the forms.
package struct DotEnv: Equatable, Sendable {
    /// What the user should know about a line. It never quotes a value, which may be secret.
    package struct Remark: Hashable, Sendable {
        /// Counted from 1.
        package let line: Int
        let key: String?
        let oddity: DotEnvOddity

        /// What is odd, and what to write instead.
        package var reason: String { oddity.rawValue }

        /// Returns the place, the effect on a program's environment, and the reason.
        package func description(in file: String) -> String {
            let effect = key.map {
                oddity.isLeftToProgram ? "the variable \($0.abridged) is not put into the environment" : $0.abridged
            }
            return "\(file):\(line): \(effect ?? "the line is skipped"): \(reason)"
        }
    }

    package static let limitInBytes = 1 << 20
    private static let maxRemarks = 20

    /// The last value of each key.
    package private(set) var values: [String: String] = [:]
    /// The values for a program's environment. The disputed ones are missing, because dotenv libraries prefer the
    /// environment to the file: our reading would displace the program's own.
    package private(set) var environment: [String: String] = [:]
    /// The first remarks, in the order of the file.
    package private(set) var remarks: [Remark] = []

    package init(_ contents: [UInt8]) {
        for statement in DotEnvParser(TextDecoder.decode(contents)) {
            if let key = statement.key {
                values[key] = statement.value
                environment[key] = statement.oddity?.isLeftToProgram == true ? nil : statement.value
            }
            if let oddity = statement.oddity, remarks.count < Self.maxRemarks {
                remarks.append(Remark(line: statement.line, key: statement.key, oddity: oddity))
            }
        }
    }

    package subscript(key: String) -> String? { values[key] }

    /// Returns the decoded file with this value of `key` in place of any other.
    package static func setting(_ key: String, to value: String, in contents: [UInt8]) -> [UInt8] {
        let text = TextDecoder.decode(contents)
        let setting = "\(key)=\(value)"
        var result: [UInt8] = []
        var copied = 0
        for statement in DotEnvParser(text) where statement.key == key {
            result += text[copied..<statement.range.lowerBound] + setting.utf8
            copied = statement.range.upperBound
        }
        result += text[copied...]
        if DotEnv(result)[key] == value { return result }
        let lacksLineEnd = !result.isEmpty && result.last != UInt8(ascii: "\n")
        return result + "\(lacksLineEnd ? "\n" : "")\(setting)\n".utf8
    }
}
