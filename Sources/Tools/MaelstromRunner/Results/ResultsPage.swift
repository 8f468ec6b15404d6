import Basics
import PageFiles
import Posix

/// Makes the pages of `maelstrom serve`: the list of tests, and one page for each folder. They have no scripts.
struct ResultsPage {
    /// The start of the addresses of the store's files, as in Maelstrom.
    static let filesPrefix = "/files/"
    /// Limits the list, because each entry costs a file read. The pages of the folders still show older tests.
    private static let maxTests = 500
    private static let styles = """
        * { margin: 0 }
        body { max-width: 68rem; margin: auto; padding: 2.5rem 1.5rem; overflow-wrap: anywhere }
        h1 { font-size: 1.6rem; line-height: 1.25; margin: .3rem 0 }
        h2 { font-size: 1rem; margin: 2rem 0 .5rem }
        a { color: var(--wave-0); text-decoration: none }
        a:hover { text-decoration: underline }
        code { font: .82rem/1.5 ui-monospace, Menlo, Consolas, "DejaVu Sans Mono", monospace }
        code span { display: inline-block }
        ol, ul { list-style: none; padding: 0 }
        ol, dl, .action { margin-top: 1.5rem }
        ol li { display: grid; grid-template-columns: 7.5rem 12.5rem 1fr 8rem; gap: .2rem 1rem; padding: .8rem 0;
          border-top: 1px solid var(--line) }
        ul { display: grid; grid-template-columns: repeat(auto-fill, minmax(13rem, 1fr)); gap: .3rem 1rem }
        dl { display: grid; grid-template-columns: 7.5rem 1fr; gap: .4rem 1rem }
        .soft, .missing, dt, small { color: var(--soft) }
        .valid { color: var(--good) }
        .invalid { color: var(--bad) }
        .unknown { color: light-dark(#855200, #f2bd5c) }
        .action a { display: inline-block; padding: .45rem 1rem; border-radius: 6px; color: var(--on-wave);
          background: var(--wave-0) }
        @media (max-width: 50rem) { ol li, dl { grid-template-columns: 1fr } }
        """

    let store: String

    func list() throws(SystemCallError) -> String {
        let tests = try SavedTest.all(in: store)
        var parts = [
            "<h1>Maelstrom tests</h1>",
            "<p class=soft>\(ReadableText.count(tests.count, "test")) in \(escaped(store))</p>",
            "<ol>\(tests.prefix(Self.maxTests).map(row).joined())</ol>",
        ]
        if tests.isEmpty {
            parts.append("<p>Run <code>supervisor maelstrom test</code> beside that folder, then reload this page.</p>")
        } else if tests.count > Self.maxTests {
            parts.append("<p>These are the newest \(Self.maxTests). \(link("See all folders", to: ""))</p>")
        }
        return document("Maelstrom tests", parts)
    }

    /// - Parameter path: a folder within the store.
    func folder(_ path: String) throws(SystemCallError) -> String {
        let home = "<a href=\"/\">All tests</a>"
        guard let test = SavedTest(at: path, in: store) else {
            return document("store/\(path)", [home, "<h1>store/\(escaped(path))</h1>", try files("Files", in: path)])
        }
        let summary = test.readSummary()
        let title = "\(test.workload), \(time(of: test))"
        var rows = summary.figures.map { "<dt>\(escaped($0.name))<dd>\(escaped($0.text))" }
        if !summary.command.isEmpty { rows.append("<dt>again<dd>\(code(summary.command))") }
        var parts = [
            "<p class=soft>\(home) / \(escaped(title))</p>", "<h1>\(badge(summary)): \(escaped(summary.reason))</h1>",
        ]
        parts += summary.remarks.map { "<p>\(escaped($0))</p>" }
        if let finding = finding(of: test) { parts.append("<p class=action>\(finding)</p>") }
        parts += ["<dl>\(rows.joined())</dl>", try files("Files", in: path)]
        let logs = "\(path)/\(TestFolder.logs)"
        if (try? FileInfo(at: "\(store)/\(logs)"))?.kind == .folder { parts.append(try files("Logs", in: logs)) }
        return document(title, parts)
    }

    private func row(of test: SavedTest) -> String {
        let summary = test.readSummary()
        let options = summary.command.trimmingPrefix("supervisor maelstrom test --workload \(test.workload) ")
        return """
            <li>\(badge(summary))
            <p><b>\(link(test.workload, to: test.path))</b><br><small>\(time(of: test))</small></p>
            <p>\(escaped(summary.reason))<br><span class=soft>\(code(String(options)))</span></p>
            \(finding(of: test) ?? "")</li>
            """
    }

    private func files(_ title: String, in folder: String) throws(SystemCallError) -> String {
        var names = try Directory.list("\(store)/\(folder)").filter { !$0.hasPrefix(".") }
        // n2.log comes before n10.log.
        if folder.hasSuffix(TestFolder.logs) { names.sort { ($0.count, $0) < ($1.count, $1) } }
        let items = try names.map { name throws(SystemCallError) in
            let path = folder.isEmpty ? name : "\(folder)/\(name)"
            let file = try FileInfo(at: "\(store)/\(path)")
            let size = file.kind == .regular ? ReadableText.byteCount(Int(file.sizeInBytes)) : ""
            return "<li>\(link(name, to: path)) <small>\(size)</small>"
        }
        return "<h2>\(title)</h2><ul>\(items.joined())</ul>"
    }

    private func finding(of test: SavedTest) -> String? {
        test.has(TestFolder.page) ? link("See the failure", to: "\(test.path)/\(TestFolder.page)") : nil
    }

    /// Wraps a command between its options. A browser would break the line behind the hyphens.
    private func code(_ command: String) -> String {
        "<code><span>\(escaped(command).replacing(" --", with: "</span> <span>--"))</span></code>"
    }

    private func badge(_ summary: TestSummary) -> String {
        "<b class=\(summary.verdict.rawValue)>\(summary.verdict.label)</b>"
    }

    private func time(of test: SavedTest) -> String {
        String(test.time.description.prefix { $0 != "." }).replacing("T", with: " ") + " UTC"
    }

    private func link(_ text: String, to path: String) -> String {
        "<a href=\"\(Self.filesPrefix)\(path.percentEncoded)\">\(escaped(text))</a>"
    }

    /// Goes by scalars, because a combining mark would hide the sign before it from a search for characters.
    private func escaped(_ text: String) -> String {
        text.unicodeScalars.map { $0 == "&" ? "&amp;" : $0 == "<" ? "&lt;" : String($0) }.joined()
    }

    private func document(_ title: String, _ parts: [String]) -> String {
        """
        <!doctype html>
        <html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; img-src data:">
        <title>\(escaped(title))</title><link rel="icon" href="data:,">
        <style>\(PageFile.named("palette.css")?.text ?? "")\(Self.styles)</style>
        <main>\(parts.joined(separator: "\n"))</main>
        """
    }
}
