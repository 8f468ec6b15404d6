import ControlAPI
import JSON

/// The text of a file for `hunt judge`: one JSON document, or one in each line.
package struct HistoryText {
    package static let maxBytes = 512 << 20
    static let limits = JSONLimits(bytes: maxBytes, entries: maxBytes / 2)

    /// Each has the number of its line, unless it is the whole file.
    package let documents: [(line: Int?, bytes: ArraySlice<UInt8>)]

    package init(_ bytes: [UInt8]) {
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated()
            .filter { $0.element.contains { $0 > UInt8(ascii: " ") } }
        let hasSeveral = lines.count > 1 && (try? Self.fields(of: lines[0].element)) != nil
        documents = hasSeveral ? lines.map { ($0.offset + 1, $0.element) } : [(nil, bytes[...])]
    }

    /// The elements of a file that is one array; nil if it is none, or has a huge element. Parsing them one by one saves
    /// the memory for a tape of the whole file.
    var elements: [(line: Int?, bytes: ArraySlice<UInt8>)]? {
        guard documents.count == 1 else { return nil }
        var reader = JSONArrayReader()
        reader.append(Array(documents[0].bytes), isLast: true)
        var elements: [(line: Int?, bytes: ArraySlice<UInt8>)] = []
        do {
            while let element = try reader.next() { elements.append((nil, element)) }
            return elements
        } catch {
            // The parser reports any mistake when it gets the whole file.
            return nil
        }
    }

    package static func fields(of document: ArraySlice<UInt8>) throws(DocumentError) -> FieldReader {
        var tape = JSONTape(limits: limits)
        let entry = try tape.parse(document: document)
        return try FieldReader(JSONValue(entry, of: tape))
    }
}

extension JSONTape {
    /// Returns a string, or a number as a text.
    func scalarText(of entry: JSONEntry) -> String? {
        guard entry.kind == .number else { return string(of: entry) }
        let digits = withVerbatimText(of: entry) { text in
            text.allSatisfy { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }
                ? String(decoding: text, as: UTF8.self) : nil
        }
        return digits ?? JSONValue(entry, of: self).scalarText
    }

    /// Returns the elements of an array of strings and numbers; none for null.
    func scalarTexts(of entry: JSONEntry) -> [String]? {
        guard let elements = elements(of: entry) else { return entry.kind == .null ? [] : nil }
        var texts: [String] = []
        texts.reserveCapacity(elements.count { _ in true })
        for element in elements {
            guard let text = scalarText(of: element) else { return nil }
            texts.append(text)
        }
        return texts
    }

    mutating func parse(document: ArraySlice<UInt8>) throws(DocumentError) -> JSONEntry {
        let bytes = Array(document)
        do {
            return try parse(bytes)
        } catch {
            throw .notJSON(error.description(in: bytes))
        }
    }
}
