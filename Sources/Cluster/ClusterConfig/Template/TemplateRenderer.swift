/// Replaces placeholders such as `{{port}}` by their ``TemplateValues``.
///
/// Spaces inside the braces are ignored. `{{{{` stands for a literal `{{`; single braces, and `}}` outside a placeholder,
/// are copied. Any other text between double braces is an error, so that a typo never reaches a node.
package enum TemplateRenderer {
    /// - Parameters:
    ///   - file: the name of the file in error messages.
    ///   - isForeign: whether braces belong to another program and are copied; gets nil if they are not closed.
    /// - Throws: if a placeholder is unknown or not closed on its line, if its variable is not set, or if the
    ///   placeholders exceed their ``ExpansionBudget``.
    package static func render(
        _ text: String,
        values: TemplateValues,
        file: String,
        isForeign: (String?) -> Bool = { _ in false }
    ) throws(TemplateError) -> String {
        let source = Array(text.utf8)
        var output: [UInt8] = []
        var index = 0
        let budget = ExpansionBudget.forPlaceholders()
        while index < source.count {
            if !hasPair("{", in: source, at: index) {
                output.append(source[index])
                index += 1
            } else if hasPair("{", in: source, at: index + 2) {
                output += "{{".utf8
                index += 4
            } else {
                let end = closingBraces(in: source, from: index + 2)
                if isForeign(end.map { trimmed(source[index + 2..<$0]) }) {
                    output.append(source[index])
                    index += 1
                    continue
                }
                do throws(TemplateError) {
                    guard let end else {
                        throw TemplateError(
                            "'{{' has no '}}' on the same line; add it, or write '{{{{' for two literal braces"
                        )
                    }
                    let value = try values.text(for: trimmed(source[index + 2..<end]))
                    try budget.spend(on: value)
                    output += value.utf8
                    index = end + 2
                } catch {
                    throw TemplateError(file: file, before: source[..<index], message: error.message)
                }
            }
        }
        return String(decoding: output, as: UTF8.self)
    }

    /// Returns what stands between each pair of double braces.
    static func placeholders(in text: String, values: TemplateValues) -> [String] {
        var found: [String] = []
        // Rendering cannot fail if all braces are copied.
        _ = try? render(text, values: values, file: "") { inside in
            if let inside { found.append(inside) }
            return true
        }
        return found
    }

    private static func hasPair(_ brace: Unicode.Scalar, in source: [UInt8], at index: Int) -> Bool {
        index + 1 < source.count && source[index] == UInt8(ascii: brace) && source[index + 1] == UInt8(ascii: brace)
    }

    /// Returns the index of the next `}}` on the line.
    private static func closingBraces(in source: [UInt8], from start: Int) -> Int? {
        var index = start
        while index < source.count, source[index] != UInt8(ascii: "\n") {
            if hasPair("}", in: source, at: index) { return index }
            index += 1
        }
        return nil
    }

    private static func trimmed(_ name: ArraySlice<UInt8>) -> String {
        let isText = { (byte: UInt8) in byte != UInt8(ascii: " ") && byte != UInt8(ascii: "\t") }
        guard let first = name.firstIndex(where: isText), let last = name.lastIndex(where: isText) else { return "" }
        return String(decoding: name[first...last], as: UTF8.self)
    }
}

extension TemplateError {
    /// Creates an error at the end of `text`.
    fileprivate init(file: String, before text: ArraySlice<UInt8>, message: String) {
        let line = text.count { $0 == UInt8(ascii: "\n") } + 1
        let lastLine = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).last ?? []
        let column = lastLine.count { !UTF8.isContinuation($0) } + 1
        self.init(file: file, line: line, column: column, message: message)
    }
}
