import Basics
import JSON

/// The answer to `POST /v1/power/cut`.
package struct PowerCutResult: Equatable, Sendable {
    package var nodes: [String]
    package var losses: [FileLoss] = []
    /// A sentence for each file or node that has lost nothing only because the supervisor could not follow it.
    package var notes: [String] = []

    package init(nodes: [String]) {
        self.nodes = nodes
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        (nodes, notes) = (try fields.strings("nodes"), try fields.strings("notes"))
        losses = try fields.objects("lost").map(FileLoss.init)
    }

    package var json: JSONValue {
        [
            "nodes": .array(nodes.map(JSONValue.string)), "lost": .array(losses.map(\.json)),
            "notes": .array(notes.map(JSONValue.string)),
        ]
    }
}

/// What a power cut has taken from one file.
package struct FileLoss: Equatable, Sendable {
    package let node: String
    /// Relative to the cluster's directory.
    package let file: String
    /// The first byte that was lost, and how many were from there on. They need not be contiguous.
    package let offset: Int
    package let bytes: Int
    /// Whether the file has kept the beginning of an unsynchronised append.
    package let isTorn: Bool
    /// The first of the lost bytes; nil unless they are text.
    package let text: String?
    /// Whether the lost change is a truncation, so that the bytes are back.
    package var isTruncation = false

    package init(node: String, file: String, offset: Int, bytes: Int, isTorn: Bool, text: String?) {
        (self.node, self.file, self.offset, self.bytes, self.isTorn, self.text) = (
            node, file, offset, bytes, isTorn, text
        )
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        (node, file) = (try fields.string("node"), try fields.string("file"))
        (offset, bytes) = (try fields.integer("offset", in: 0...Int.max), try fields.integer("bytes", in: 0...Int.max))
        (isTorn, text) = (try fields.bool("torn"), try fields.optional("text", fields.string))
        isTruncation = try fields.optional("truncation", fields.bool) ?? false
    }

    package var json: JSONValue {
        let loss: JSONValue = [
            "node": .string(node), "file": .string(file), "offset": .integer(offset), "bytes": .integer(bytes),
            "torn": .bool(isTorn), "text": .optional(text, JSONValue.string),
        ]
        return isTruncation ? loss.adding("truncation", true) : loss
    }

    package var isTornInsideSector: Bool { isTorn && !offset.isMultiple(of: FileTear.sectorBytes) }

    /// The loss in words, as in `node-1/log loses 3 bytes that were not synchronised ("v1\n")`.
    package var sentence: String {
        if isTruncation {
            return ReadableText.onOneLine(
                "\(file) gets back \(ReadableText.count(bytes, "byte")), because its truncation was not synchronised"
            )
        }
        let quote = text.map {
            " (\"\($0.replacing("\r\n", with: "\\r\\n").replacing("\n", with: "\\n"))\($0.utf8.count < bytes ? "…" : "")\")"
        }
        let amount = "\(ReadableText.count(bytes, "byte")) that \(bytes == 1 ? "was" : "were") not synchronised"
        return ReadableText.onOneLine(
            "\(file) \(isTorn ? "is torn, and " : "")loses \(amount)\(quote ?? ", from offset \(offset) on")"
        )
    }
}
