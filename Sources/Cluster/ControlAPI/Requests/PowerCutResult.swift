import Basics
import JSON
import Supervision

/// The answer to `POST /v1/power/cut`.
package struct PowerCutResult: Equatable, Sendable {
    package var nodes: [NodeName]
    package var losses: [FileLoss] = []
    /// A sentence for each file or node that has lost nothing only because the supervisor could not follow it.
    package var notes: [Sentence] = []

    package init(nodes: [NodeName]) {
        self.nodes = nodes
    }
}

extension PowerCutResult: APIDocument {
    package static var blank: Self { PowerCutResult(nodes: []) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("nodes", &nodes, .nodes)
        fields.required("lost", &losses, .objects())
        fields.required("notes", &notes, .sentences)
        fields.optional("labelled_notes", &notes.labelledTexts, .texts)
    }
}

/// Describes how the nodes use their files. `POST /v1/power/writeback` includes these members in its response.
package struct FileUse: Equatable, Sendable {
    /// Whether a node has changed a file since it was ready for the first time.
    package private(set) var hasChanges: Bool
    /// Whether a node has opened a file for synchronous writes.
    package private(set) var hasSynchronousFiles: Bool
    /// A sentence for each file that the nodes have added to, and that lies where no power cut reaches.
    package private(set) var notes: [Sentence]

    package init(hasChanges: Bool, hasSynchronousFiles: Bool, notes: [Sentence]) {
        self.hasChanges = hasChanges
        self.hasSynchronousFiles = hasSynchronousFiles
        self.notes = notes
    }

    package func json(addedTo answer: JSONValue) -> JSONValue {
        jsonMembers.reduce(answer) { $0.adding($1.key, $1.value) }
    }
}

extension FileUse: APIDocument {
    package static var blank: Self { FileUse(hasChanges: false, hasSynchronousFiles: false, notes: []) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("changed", &hasChanges, .flag)
        fields.required("synchronous", &hasSynchronousFiles, .flag)
        fields.required("notes", &notes, .sentences)
        fields.optional("labelled_notes", &notes.labelledTexts, .texts)
    }
}

/// What a power cut has taken from one file.
package struct FileLoss: Equatable, Sendable {
    /// How many sectors were changed in place, and how many of them have stayed.
    package struct Sectors: Equatable, Sendable {
        package private(set) var changed: Int
        package private(set) var kept: Int

        package init(changed: Int, kept: Int) {
            self.changed = changed
            self.kept = kept
        }
    }

    package private(set) var node: NodeName
    /// Relative to the cluster's directory.
    package private(set) var file: String
    /// The first byte that was lost, and how many were from there on. They need not be contiguous.
    package private(set) var offset: Int
    package private(set) var bytes: Int
    /// Whether the file has kept the beginning of an unsynchronised append.
    package private(set) var isTorn: Bool
    /// The first of the lost bytes; nil unless they are text.
    package private(set) var text: String?
    /// Whether the lost change is a truncation, so that the bytes are back.
    package var isTruncation = false
    /// Nil unless some of the sectors that were changed in place have stayed.
    package var sectors: Sectors?

    package init(node: NodeName, file: String, offset: Int, bytes: Int, isTorn: Bool, text: String?) {
        self.node = node
        self.file = file
        self.offset = offset
        self.bytes = bytes
        self.isTorn = isTorn
        self.text = text
    }

    package var isTornInsideSector: Bool { isTorn && !offset.isMultiple(of: FileTear.sectorBytes) }

    /// The loss in words, as in `node-1/log loses 3 bytes that were not synced to disk ("v1\n")`.
    package var sentence: String {
        if isTruncation {
            return ReadableText.onOneLine(
                "\(file) gets back \(ReadableText.count(bytes, "byte")), "
                    + "because the power cut undoes a truncation that was not synced to disk"
            )
        }
        if let sectors {
            let count = ReadableText.count(sectors.changed, "sector")
            let start = "the program had overwritten \(count) of \(file) since its last sync"
            return ReadableText.onOneLine(
                sectors.kept < sectors.changed
                    ? "\(start), and only \(sectors.kept) reached the disk; the first lost byte is at offset \(offset)"
                    : "\(start). That change reached the disk, but the appended data is lost"
            )
        }
        let quote = text.map {
            " (\"\($0.replacing("\r\n", with: "\\r\\n").replacing("\n", with: "\\n"))\($0.utf8.count < bytes ? "…" : "")\")"
        }
        let amount = "\(ReadableText.count(bytes, "byte")) that \(bytes == 1 ? "was" : "were") not synced to disk"
        return ReadableText.onOneLine(
            "\(file) \(isTorn ? "is torn (only part of the appended data reached the disk), and " : "")"
                + "loses \(amount)\(quote ?? ", from offset \(offset) on")"
        )
    }
}

extension FileLoss: APIDocument {
    package static var blank: Self { FileLoss(node: .first, file: "", offset: 0, bytes: 0, isTorn: false, text: nil) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("node", &node, .node)
        fields.required("file", &file, .text)
        fields.required("offset", &offset, .largeCount)
        fields.required("bytes", &bytes, .largeCount)
        fields.required("torn", &isTorn, .flag)
        fields.nullable("text", &text, .text)
        fields.optional("truncation", &isTruncation, .flag, default: false)
        fields.optional("sectors", &sectors, .object())
    }
}

extension FileLoss.Sectors: APIDocument {
    package static var blank: Self { Self(changed: 0, kept: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("changed", &changed, .count)
        fields.required("kept", &kept, .count)
    }
}
