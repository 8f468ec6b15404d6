/// Rows of text in aligned columns, two spaces apart.
package struct Table: Equatable, Sendable {
    package enum Alignment: Sendable { case left, right }

    package struct Cell: Equatable, Sendable {
        let text: String
        let tone: Style.Tone?

        package init(_ text: String, _ tone: Style.Tone? = nil) {
            self.text = text
            self.tone = tone
        }
    }

    /// The least width to which the last column is cut.
    private static let minLastColumnWidth = 24
    private static let gap = 2

    private let headings: [Cell]
    private let alignments: [Alignment]
    private var rows: [[Cell]] = []

    package init(_ columns: [(heading: String, alignment: Alignment)]) {
        headings = columns.map { Cell($0.heading, .faint) }
        alignments = columns.map(\.alignment)
    }

    package mutating func append(_ row: [Cell]) {
        precondition(row.count == headings.count, "a row needs a cell for each column")
        rows.append(row)
    }

    /// Returns the lines, headings first, without empty columns and trailing blanks.
    ///
    /// - Parameters:
    ///   - width: the most characters in a line; nil for no limit. To fit, the table drops columns and cuts the last one.
    ///   - dispensable: the headings of the columns that may be dropped, in this order.
    package func lines(_ style: Style, width: Int? = nil, dispensable: [String] = []) -> [String] {
        var columns = headings.indices.filter { column in rows.contains { !$0[column].text.isEmpty } }
        var widths = widths(of: columns)
        for heading in dispensable where !fits(widths, in: width) {
            columns.removeAll { headings[$0].text == heading }
            widths = self.widths(of: columns)
        }
        if let width, let last = widths.last, columns.count > 1 {
            let before = widths.dropLast().reduce(0) { $0 + $1 + Self.gap }
            widths[widths.count - 1] = min(last, max(width - before, Self.minLastColumnWidth))
        }
        return ([headings] + rows).map { line($0, Array(zip(columns, widths)), style) }
    }

    private func widths(of columns: [Int]) -> [Int] {
        columns.map { column in ([headings] + rows).map { $0[column].text.count }.max() ?? 0 }
    }

    /// Whether the columns fit if the last one is cut as far as possible.
    private func fits(_ widths: [Int], in width: Int?) -> Bool {
        guard let width, let last = widths.last else { return true }
        let before = widths.dropLast().reduce(0) { $0 + $1 + Self.gap }
        return before + min(last, Self.minLastColumnWidth) <= width
    }

    private func line(_ row: [Cell], _ columns: [(column: Int, width: Int)], _ style: Style) -> String {
        var line = ""
        var gap = 0
        for (column, width) in columns {
            let cell = row[column]
            let text = cell.text.truncated(to: width)
            let space = width - text.count
            let (before, after) = alignments[column] == .left ? (0, space) : (space, 0)
            if text.isEmpty {
                gap += width + Self.gap
            } else {
                line += String(repeating: " ", count: gap + before) + style(cell.tone, text)
                gap = after + Self.gap
            }
        }
        return line
    }
}

extension String {
    package func leftAligned(in width: Int) -> String { self + padding(to: width) }
    package func rightAligned(in width: Int) -> String { padding(to: width) + self }

    /// Returns the spaces that the text lacks to fill a column.
    package func padding(to width: Int) -> String { String(repeating: " ", count: Swift.max(0, width - count)) }

    package func truncated(to width: Int) -> String {
        if width <= 0 { return "" }
        return count > width ? prefix(width - 1) + "…" : self
    }
}
