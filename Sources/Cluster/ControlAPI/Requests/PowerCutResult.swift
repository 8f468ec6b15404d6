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

/// Describes how the nodes use their files. `POST /v1/power/writeback` includes these members in its response.
package struct FileUse: Equatable, Sendable {
    /// Whether a node has changed a file since it was ready for the first time.
    package let hasChanges: Bool
    /// Whether a node has opened a file for synchronous writes.
    package let hasSynchronousFiles: Bool
    /// A sentence for each file that the nodes have added to, and that lies where no power cut reaches.
    package let notes: [String]

    package init(hasChanges: Bool, hasSynchronousFiles: Bool, notes: [String]) {
        self.hasChanges = hasChanges
        self.hasSynchronousFiles = hasSynchronousFiles
        self.notes = notes
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        hasChanges = try fields.bool("changed")
        hasSynchronousFiles = try fields.bool("synchronous")
        notes = try fields.strings("notes")
    }

    package func json(addedTo answer: JSONValue) -> JSONValue {
        answer.adding("changed", .bool(hasChanges)).adding("synchronous", .bool(hasSynchronousFiles))
            .adding("notes", .strings(notes))
    }
}

/// What a power cut has taken from one file.
package struct FileLoss: Equatable, Sendable {
    /// How many sectors were changed in place, and how many of them have stayed.
    package struct Sectors: Equatable, Sendable {
        package let changed: Int
        package let kept: Int

        package init(changed: Int, kept: Int) {
            self.changed = changed
            self.kept = kept
        }
    }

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
    /// Nil unless some of the sectors that were changed in place have stayed.
    package var sectors: Sectors?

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
        if let counts = try fields.optional("sectors", fields.object) {
            sectors = Sectors(changed: try counts.integer("changed"), kept: try counts.integer("kept"))
        }
    }

    package var json: JSONValue {
        var loss: JSONObject = [
            "node": .string(node), "file": .string(file), "offset": .integer(offset), "bytes": .integer(bytes),
            "torn": .bool(isTorn), "text": .optional(text, JSONValue.string),
        ]
        if isTruncation { loss["truncation"] = true }
        loss["sectors"] = sectors.map { ["changed": .integer($0.changed), "kept": .integer($0.kept)] }
        return .object(loss)
    }

    package var isTornInsideSector: Bool { isTorn && !offset.isMultiple(of: FileTear.sectorBytes) }

    /// The loss in words, as in `node-1/log loses 3 bytes that were not synchronised ("v1\n")`.
    package var sentence: String {
        if isTruncation {
            return ReadableText.onOneLine(
                "\(file) gets back \(ReadableText.count(bytes, "byte")), because its truncation was not synchronised"
            )
        }
        if let sectors {
            let all = "\(ReadableText.count(sectors.changed, "sector")) overwritten since its last sync"
            return ReadableText.onOneLine(
                sectors.kept < sectors.changed
                    ? "\(file) keeps \(sectors.kept) of the \(all); the first lost byte is at offset \(offset)"
                    : "\(file) keeps the \(all), but loses what was appended"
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
