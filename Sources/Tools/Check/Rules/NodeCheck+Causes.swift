import Basics
import Posix

/// Traces a broken rule back to the mistake in the program.
extension NodeCheck {
    private static let maxSourceBytes = 1 << 20
    private static let maxSourceLines = 3
    private static let maxSourceLineLength = 120

    /// Adds the log, the error that has ended the program, and the lines of its source that are at fault.
    func explain(_ finding: inout Finding, of rule: Rule) throws(CheckError) {
        guard let control else { return }
        if finding.log.isEmpty {
            let log = control.newLog()
            finding.log = log.lines
            // Check whether the node still runs only in these two setups, since it is replaced after the others. A
            // program that never ran was examined at its start.
            if [.node, .ownNode].contains(rule.setup), !rule.needs.isEmpty {
                finding.isFatal = try firstFailure(control) != nil
            }
            // Report a crash only if the program has exited, since it may log an error and continue. Rule 1 checks only
            // a file.
            if !rule.needs.isEmpty, try exitDuringRule() != nil { finding.crash = log.crash }
        }
        finding.mistake = finding.mistake ?? finding.crash.flatMap { GossipMistake(error: $0.line) }
        if let place = finding.crash?.source {
            finding.source = [quote(place.path) { number, _ in number == place.number }.first ?? place.text]
        } else if let mistake = finding.mistake {
            let lines = control.arguments.flatMap { quote($0) { _, line in mistake.shows(in: line) } }
            finding.source = Array(lines.prefix(Self.maxSourceLines))
        }
    }

    /// Returns how the program has ended since the current rule began: `code 1`; nil if it has not, or if that is unknown.
    func exitDuringRule() throws(CheckError) -> String? {
        guard let condition = try control?.condition(), condition.crashCount > earlierCrashCount else { return nil }
        return condition.lastExit
    }

    /// Returns lines of a file in the form `index.js:7  socket.send(message);`.
    ///
    /// - Parameter path: absolute, or relative to the node's working directory.
    private func quote(_ path: String, where isWanted: (Int, Substring) -> Bool) -> [String] {
        let path = path.hasPrefix("/") ? path : "\(node.directory ?? node.folder ?? "")/\(path)"
        // An argument need not be a file, and the source of a compiled program need not be here.
        guard (try? FileInfo.ifExists(at: path, followingLinks: true))?.kind == .regular,
            let bytes = try? File.read(path, limitInBytes: Self.maxSourceBytes)
        else { return [] }
        let name = path.split(separator: "/").last ?? ""
        let lines = String(decoding: TextDecoder.decode(bytes), as: UTF8.self)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        return zip(1..., lines).filter(isWanted).map { number, line in
            "\(name):\(number)  \(line.drop(while: \.isWhitespace))".shortened(to: Self.maxSourceLineLength)
        }
    }
}
