import Basics
import ClusterFiles
import CommandKit
import Posix

/// The file of `--junit`, in the form that Jenkins' schema junit-10.xsd asks for.
struct JUnitFile {
    struct Case {
        enum Result {
            case passed
            /// A promise is broken. The lines tell how.
            case failure(String, lines: [String])
            /// There is no verdict.
            case error(String)
            case skipped(String)
        }

        let name: String
        let result: Result

        var isFailure: Bool { if case .failure = result { true } else { false } }
    }

    private let file: OutputFile
    private let secrets: Secrets
    private let start = MonotonicClock.now()

    /// Checks the path, and replaces the report of an earlier run, which would stay if this one were killed.
    init(_ path: String, beside layout: Layout, masking secrets: Secrets) throws(Failure) {
        self.secrets = secrets
        file = try OutputFile(path, beside: layout)
        if !file.isStream { try write([Case(name: "hunt", result: .error("the hunt has not come to its end"))]) }
    }

    func write(_ cases: [Case]) throws(Failure) {
        let elements = cases.map(element)
        let counts = [("failures", "<failure"), ("errors", "<error"), ("skipped", "<skipped")].map { name, tag in
            "\(name)=\"\(elements.count { $0.hasPrefix(tag) })\""
        }
        let seconds = ReadableText.decimal((MonotonicClock.now() - start).seconds, places: 3)
        let lines = zip(cases, elements).map {
            "  <testcase classname=\"hunt\" name=\"\(xml($0.name))\">\($1)</testcase>\n"
        }
        let text = """
            <?xml version="1.0" encoding="UTF-8"?>
            <testsuite name="supervisor hunt" tests="\(cases.count)" \(counts.joined(separator: " ")) time="\(seconds)">
            \(lines.joined())</testsuite>

            """
        try file.write(Array(text.utf8), mode: file.existing?.mode ?? 0o644)
    }

    private func element(of testCase: Case) -> String {
        switch testCase.result {
        case .passed: ""
        case .failure(let message, let lines):
            "<failure message=\"\(xml(message))\">\(lines.map(xml).joined(separator: "\n"))</failure>"
        case .error(let message): "<error message=\"\(xml(message))\"/>"
        case .skipped(let message): "<skipped message=\"\(xml(message))\"/>"
        }
    }

    /// XML 1.0 allows neither control characters nor U+FFFE and U+FFFF, not even as references (section 2.2).
    private func xml(_ text: String) -> String {
        ReadableText.onOneLine(secrets.masked(text).replacing("\n", with: "; ")).unicodeScalars.map {
            switch $0 {
            case "<", ">", "&", "\"": "&#\($0.value);"
            case "\0"..<" ", "\u{FFFE}", "\u{FFFF}": "\u{FFFD}"
            default: "\($0)"
            }
        }.joined()
    }
}
