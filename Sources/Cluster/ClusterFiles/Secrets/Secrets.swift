import JSON
import Posix

// Output that people share is masked where it leaves: in the console, and in the files of a hunt or a recording.
//
//     Secrets           masks the known secrets in a text, a document or a file
//     Secrets+Sources   finds the values that `${NAME}`, `env_file` and the headers of hunt.yaml supply
//     SecretRule        decides which of these values are secrets
//     SecretPattern     finds one secret, also if it is escaped, encoded or cut off

/// The secrets that a command knows. All copies of its console share them, so an error that ends the command is masked too.
package final class Secrets {
    private static let mask = Array("***".utf8)
    private static let blockBytes: Int64 = 1 << 20
    /// A text of this length may have been cut off without an ellipsis. Every such limit of ours is higher.
    private static let minCutBytes = 100
    /// The members that hold the beginning of a binary message.
    private static let cutMembers: Set<String> = ["hex", "readable"]
    /// The members of recordings, histories and reports that hold our own words. A password such as `write` or `postgres`
    /// must not change them, because the page and `hunt judge` depend on them.
    private static let ownMembers: Set<String> = [
        "time", "saved", "start", "since", "until", "kind", "outcome", "state", "keep", "habits", "version", "verdict",
        "promise", "node", "nodes", "name", "from", "to", "peers", "role", "roles", "label", "story", "file", "page",
        "history", "folders",
    ]
    /// A recording has at most 20 MB, besides the history of a finding.
    private static let documentLimits = JSONLimits(bytes: 1 << 30, depth: 512, entries: 1 << 31)

    private var values: Set<String> = []
    private var patterns: [SecretPattern] = []
    /// The values that were judged under each name. A file may refer to a long value thousands of times.
    private var judged: [String: Set<String>] = [:]
    /// The variables of this process that are secrets, by name.
    var variables: [String: String] = [:]

    package init() {}

    /// Adds the secrets in a value, if the ``SecretRule`` finds any.
    ///
    /// - Parameter name: the name of the variable, the header or the option.
    package func add(_ value: String, named name: String) {
        guard judged[name, default: []].insert(value).inserted else { return }
        for secret in SecretRule.secrets(in: value, named: name) where values.insert(secret).inserted {
            patterns += SecretPattern.all(for: secret)
        }
    }

    /// Returns where the secrets are, in ascending order and without overlaps. Every kind of masking uses this function.
    private func ranges(in bytes: [UInt8], mayBeCut: Bool) -> [Range<Int>] {
        let found = patterns.flatMap { $0.ranges(in: bytes, mayBeCut: mayBeCut) }
        return found.sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { merged, range in
            guard let last = merged.last, range.lowerBound <= last.upperBound else { return merged.append(range) }
            merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
        }
    }

    /// Returns the text with `***` in place of each secret.
    package func masked(_ text: String) -> String { masked(text, isCut: false) }

    private func masked(_ text: String, isCut: Bool) -> String {
        if patterns.isEmpty { return text }
        let bytes = Array(text.utf8)
        let found = ranges(in: bytes, mayBeCut: isCut || bytes.count >= Self.minCutBytes)
        if found.isEmpty { return text }
        var result: [UInt8] = []
        var next = 0
        for range in found {
            result += bytes[next..<range.lowerBound]
            result += Self.mask
            next = range.upperBound
        }
        result += bytes[next...]
        return String(decoding: result, as: UTF8.self)
    }

    /// Masks the texts in a recording, a history or a report. Its keys, its numbers and our own words stay.
    package func masked(document: JSONValue) -> JSONValue { masked(document, under: "", keeping: Self.ownMembers) }

    /// Does the same with the text of such a document.
    package func masked(json bytes: [UInt8]) throws(JSONError) -> [UInt8] {
        patterns.isEmpty ? bytes : masked(document: try JSONValue(parsing: bytes, limits: Self.documentLimits)).bytes()
    }

    /// Masks all texts in a document whose keys the user has chosen.
    package func masked(settings: JSONValue) -> JSONValue { masked(settings, under: "", keeping: []) }

    private func masked(_ value: JSONValue, under key: String, keeping kept: Set<String>) -> JSONValue {
        if patterns.isEmpty { return value }
        switch value {
        case .null, .bool, .number: return value
        case .string(let text):
            return kept.contains(key) ? value : .string(masked(text, isCut: Self.cutMembers.contains(key)))
        case .array(let items): return .array(items.map { masked($0, under: key, keeping: kept) })
        case .object(let object):
            let members = object.members.map {
                JSONObject.Member(key: $0.key, value: masked($0.value, under: $0.key, keeping: kept))
            }
            return .object(JSONObject(uniqueMembers: members))
        }
    }

    /// Overwrites each secret in a file with as many asterisks as it has bytes, so that a binary file keeps its layout.
    package func mask(fileAt path: String) throws(SystemCallError) {
        guard let overlap = patterns.map(\.maxBytes).max() else { return }
        let file = try File.open(path, .reopening)
        let size = try FileInfo(of: file, path: path).sizeInBytes
        var next: Int64 = 0
        while let start = try file.firstData(from: next), start < size {
            next = min(size, start + Self.blockBytes)
            let block = try file.read(start..<min(size, next + Int64(overlap)))
            // A secret that begins in the overlap may be incomplete here, so it is left to the next block.
            for range in ranges(in: block, mayBeCut: next == size) where range.lowerBound < Int(next - start) {
                let asterisks = [UInt8](repeating: UInt8(ascii: "*"), count: range.count)
                try file.writeAll(asterisks, at: start + Int64(range.lowerBound))
            }
        }
    }

    /// Returns a command with `${NAME}` in place of each secret variable's value. Unlike a masked command, it still runs.
    package func withReferences(inCommand command: String) -> String {
        variables.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }.reduce(command) { command, variable in
            // A value that is an ordinary word, such as `postgres`, stays as it is, because the same word may occur in
            // a path.
            SecretRule.isOrdinary(variable.value)
                ? command : command.replacing(variable.value, with: "${\(variable.key)}")
        }
    }
}
