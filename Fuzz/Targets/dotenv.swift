import Basics

/// Reads the input as a `.env` file.
@_cdecl("LLVMFuzzerTestOneInput")
func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: start, count: count))
    let text = TextDecoder.decode(input)
    var decoder = TextDecoder()
    require(input.flatMap { decoder.decode([$0]) } + decoder.finish() == text, "pieces make a difference")

    let settings = DotEnv(input)
    let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    require(settings.remarks.allSatisfy { (1...lines.count).contains($0.line) }, "a remark is outside the file")
    let fromNotepad = Array("\u{FEFF}".utf8) + lines.flatMap { $0 + "\r\n".utf8 }
    require(DotEnv(fromNotepad) == settings, "a mark or CRLF makes a difference to \(settings)")
    require(settings.environment.allSatisfy { settings[$0] == $1 && !$1.utf8.contains(0) }, "a variable is wrong")

    let written = settings.values.map { "export \($0)=\"\($1.escaped)\" # comment\n" }.joined()
    require(DotEnv(Array(written.utf8)).environment == settings.values, "\(settings) changes when it is written")
    return 0
}

extension String {
    /// The text with the escapes of double quotes.
    fileprivate var escaped: String {
        unicodeScalars.map { scalar in
            switch scalar {
            case "\n": "\\n"
            case "\r": "\\r"
            case "\t": "\\t"
            case "\"", "\\", "$": "\\\(scalar)"
            default: String(scalar)
            }
        }.joined()
    }
}
