import Hashing

/// A page with its styles, its scripts and a saved run in one file. It opens without a server.
package enum SavedPage: String, CaseIterable, Sendable {
    /// Plays what has happened in a mesh.
    case mesh = "mesh.html"
    /// Shows a life in which a hunt has found a promise broken.
    case finding = "finding.html"
    /// Compares how fast values have spread in runs of `bench broadcast`.
    case spread = "spread.html"

    /// The name under which the daemon serves ``template``.
    package static let name = "saved.html"
    /// The mesh's page without a run, which the live page fills in to save one. Made once, because anybody may ask for it.
    package static let template = mesh.html(of: [])
    private static let runTag = Array(#"<script type="application/json" id="run">"#.utf8)

    /// Returns the JSON document that ``html(of:)`` has put into a page; nil if the page has none, or ends within it.
    package static func run(in page: [UInt8]) -> [UInt8]? {
        guard let start = page.firstRange(of: runTag)?.upperBound,
            let end = page[start...].firstIndex(of: UInt8(ascii: "<"))
        else { return nil }
        return Array(page[start..<end])
    }

    /// Returns the same JSON without any `<`, so that no text in it can end the `<script>` that holds it, or open a
    /// comment there. In JSON the character occurs only in strings, which may escape it.
    package static func markupFree(_ document: [UInt8]) -> [UInt8] {
        let mark = UInt8(ascii: "<")
        guard document.contains(mark) else { return document }
        var output: [UInt8] = []
        output.reserveCapacity(document.count + 64)
        for byte in document {
            if byte == mark { output += Array(#"\u003C"#.utf8) } else { output.append(byte) }
        }
        return output
    }

    /// Returns the HTML of the page.
    ///
    /// - Parameter run: a JSON document; empty to leave its element empty.
    package func html(of run: [UInt8]) -> [UInt8] {
        let (files, markup) = (PageFile.all, PageFile.named(rawValue)?.text ?? "")
        var lines: [Substring] = []
        var (styles, scripts) = ("", "")
        for line in markup.split(separator: "\n", omittingEmptySubsequences: false) {
            if let file = files.first(where: { line.contains("\"\($0.name)\"") }) {
                if file.name.hasSuffix(".css") { styles += file.text } else { scripts += file.text }
            } else {
                lines.append(line)
            }
        }
        let page = lines.joined(separator: "\n")
        // The encoding has to precede the inlined files, and the page's elements have to precede the scripts.
        let encoding = "<meta charset=\"utf-8\">"
        let (start, body) = split(page, behind: encoding)
        let (middle, end) = split(body, before: "</body>")
        let head = "\n\(policy(styles: styles, scripts: scripts))\n<style>\(styles)</style>"
        var output = Array((start + head + middle).utf8)
        output += Self.runTag
        output += Self.markupFree(run)
        output += Array("</script>\n<script>\(scripts)</script>\n\(end)".utf8)
        return output
    }

    /// Returns the element that forbids the browser everything but these styles and scripts: no request to any server, and
    /// no script in the text of a node.
    private func policy(styles: String, scripts: String) -> String {
        let rules = [
            "default-src 'none'", "script-src \(source(scripts))", "style-src \(source(styles))", "img-src data:",
            "base-uri 'none'", "form-action 'none'",
        ]
        return "<meta http-equiv=\"Content-Security-Policy\" content=\"\(rules.joined(separator: "; "))\">"
    }

    private func source(_ text: String) -> String {
        "'sha256-\(Base64.encode(SHA256.hash(Array(text.utf8)).bytes))'"
    }

    private func split(_ text: String, behind mark: String) -> (String, String) {
        let (start, end) = split(text, before: mark)
        return (start + mark, String(end.dropFirst(mark.count)))
    }

    private func split(_ text: String, before mark: String) -> (String, String) {
        guard let range = text.firstRange(of: mark) else { preconditionFailure("\(rawValue) has no \(mark)") }
        return (String(text[..<range.lowerBound]), String(text[range.lowerBound...]))
    }
}
