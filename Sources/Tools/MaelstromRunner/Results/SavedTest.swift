import Basics
import JSON
import Posix

/// A folder `store/WORKLOAD/TIME`, from this release, an earlier one, or Maelstrom itself.
struct SavedTest {
    /// Files are read whole, so a larger one is refused.
    static let maxFileBytes = 256 << 20

    let workload: String
    let time: Timestamp
    /// The path within the store.
    let path: String
    private let folder: String

    /// Returns nil unless the path ends in a time such as `20260131T235959.123Z` or `20260131T235959.123+0100`.
    init?(at path: String, in store: String) {
        let parts = path.split(separator: "/")
        guard parts.count == 2 else { return nil }
        var rest = parts[1]
        let digits = String("####-##-#####:##:######Z".compactMap { $0 == "#" ? rest.popFirst() : $0 })
        guard let local = Timestamp(digits), let zone = rest.first == "Z" ? 0 : Int64(rest.prefix(5)) else {
            return nil
        }
        time = Timestamp(milliseconds: local.milliseconds - (zone / 100 * 60 + zone % 100) * 60_000)
        self.path = path
        workload = String(parts[0])
        folder = "\(store)/\(path)"
    }

    /// Returns the tests of a store, the newest first.
    static func all(in store: String) throws(SystemCallError) -> [SavedTest] {
        guard try FileInfo.ifExists(at: store) != nil else { return [] }
        var tests: [SavedTest] = []
        for workload in try Directory.list(store) {
            guard try FileInfo.ifExists(at: "\(store)/\(workload)")?.kind == .folder else { continue }
            tests += try Directory.list("\(store)/\(workload)").compactMap {
                SavedTest(at: "\(workload)/\($0)", in: store)
            }
        }
        return tests.sorted(on: \.time, by: >)
    }

    func has(_ name: String) -> Bool { (try? FileInfo(at: "\(folder)/\(name)")) != nil }

    /// Reads the verdict from the best file that has one. A damaged file counts as missing, so the others still show.
    func readSummary() -> TestSummary {
        let own = read(TestFolder.summary).flatMap { try? JSONValue(parsing: $0) }.flatMap { TestSummary($0) }
        if let summary = own ?? summaryOfResults() ?? summaryOfHistory() { return summary }
        let reason =
            has(TestFolder.summary) || has(TestFolder.results) || has(TestFolder.page)
            ? "the saved result cannot be read"
            : has(TestFolder.history)
                ? "a release before 0.11.0 ran this test, and saved no verdict" : "the test has saved no result"
        return TestSummary(verdict: .missing, reason: reason)
    }

    /// The verdict on the whole test is the last entry of `results.edn`, and the only `:valid?` indented by one space.
    private func summaryOfResults() -> TestSummary? {
        let verdicts: [String: TestSummary.Verdict] = ["true}": .valid, "false}": .invalid, ":unknown}": .unknown]
        guard let end = end(of: TestFolder.results, behind: "\n :valid? "),
            let verdict = verdicts[String(decoding: end, as: UTF8.self).filter { !$0.isWhitespace }]
        else { return nil }
        return TestSummary(verdict: verdict, reason: "according to \(TestFolder.results)")
    }

    /// Summarises a test from before 0.11.0, whose only verdict is the breach at the end of its history. Parsing the
    /// whole history could take seconds.
    private func summaryOfHistory() -> TestSummary? {
        guard has(TestFolder.page), let end = end(of: TestFolder.history, behind: #""breach":"#),
            let reason = (try? JSONValue(parsing: Array(end.dropLast())))?["text"]?.string
        else { return nil }
        return TestSummary(verdict: .invalid, reason: ReadableText.onOneLine(reason))
    }

    private func end(of name: String, behind mark: String) -> ArraySlice<UInt8>? {
        guard let bytes = read(name) else { return nil }
        return bytes.indices.last { bytes[$0...].starts(with: mark.utf8) }.map { bytes[($0 + mark.utf8.count)...] }
    }

    private func read(_ name: String) -> [UInt8]? {
        try? File.read("\(folder)/\(name)", limitInBytes: Self.maxFileBytes)
    }
}
