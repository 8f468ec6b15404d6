import Supervision

/// Lists the nodes' calls on files in their order, with the real names.
///
/// A busy node makes thousands of calls a second, and they must not crowd out a rare one. So the log keeps only the first
/// few calls on each file, and only the first few files whose names have the same layout.
package struct FileCallLog: Sendable {
    package struct Entry: Equatable, Sendable {
        package private(set) var node: NodeName
        package private(set) var call: FileCall
        /// In microseconds since 1970.
        package private(set) var time: Int64

        package init(_ call: FileCall, of node: NodeName, at time: Int64) {
            self.node = node
            self.call = call
            self.time = time
        }
    }

    private struct Group: Hashable {
        let node: NodeName
        let operation: FileCall.Operation
        let isNewName: Bool
        /// The length of each part of the path; negative if the part has a digit.
        let layout: [Int]
    }

    package static let maxCallsOnFile = 8
    private static let maxFilesInGroup = 24
    private static let maxEntries = 4_000

    package private(set) var entries: [Entry] = []
    private var counts: [Group: [String: Int]] = [:]

    package init() {}

    /// Reads the answer to `POST /v1/files/calls`.
    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        entries = try FieldReader(parsing: bytes).objects("log").map(Entry.init)
    }

    /// Whether even rare calls may be missing.
    package var isFull: Bool { entries.count >= Self.maxEntries }

    package mutating func add(_ entry: Entry) {
        if isFull { return }
        // A rename from a common temporary name still counts if its new name is rare.
        let hasRareNewName = entry.call.newFile.map { admit($0, of: entry, isNewName: true) } ?? false
        if admit(entry.call.file, of: entry, isNewName: false) || hasRareNewName { entries.append(entry) }
    }

    /// Counts a name, and returns whether it is still within the limits.
    private mutating func admit(_ file: String, of entry: Entry, isNewName: Bool) -> Bool {
        let parts = file.utf8.split { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: ".") }
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        let layout = parts.map { $0.contains(where: digits.contains) ? -$0.count : $0.count }
        let group = Group(node: entry.node, operation: entry.call.operation, isNewName: isNewName, layout: layout)
        let count = counts[group]?[file] ?? 0
        guard count < Self.maxCallsOnFile, count > 0 || counts[group]?.count ?? 0 < Self.maxFilesInGroup else {
            return false
        }
        counts[group, default: [:]][file] = count + 1
        return true
    }
}

extension FileCallLog.Entry: APIDocument {
    package static var blank: Self { Self(FileCall(.create, of: ""), of: .first, at: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        var operation = call.operation
        var file = call.file
        var newFile = call.newFile
        fields.required("node", &node, .node)
        fields.required("call", &operation, .fileOperation)
        fields.required("file", &file, .text)
        fields.nullable("new_file", &newFile, .text)
        fields.required("time", &time, .microseconds)
        call = FileCall(operation, of: file, to: newFile)
    }
}
