/// A call with which a node changes one of its files, or waits for the disk.
package struct FileCall: Hashable, Sendable {
    package enum Operation: String, CaseIterable, Sendable {
        case create, sync, rename, truncate, unlink
    }

    package let operation: Operation
    /// A path that begins in the node's folder, or a shell's pattern for such paths. Of a rename, this is the old name.
    package let file: String
    /// The new name of a rename. In a pattern, nil stands for any.
    package let newFile: String?

    package init(_ operation: Operation, of file: String, to newFile: String? = nil) {
        let withoutDot = { (path: String) in path.hasPrefix("./") && path.count > 2 ? String(path.dropFirst(2)) : path }
        self.operation = operation
        self.file = withoutDot(file)
        self.newFile = newFile.map(withoutDot)
    }

    /// Returns whether this pattern matches a call. It may match either a whole path or its last name.
    ///
    /// - Parameter fits: compares one name with one pattern.
    package func matches(_ call: FileCall, by fits: (_ name: String, _ pattern: String) -> Bool) -> Bool {
        func matches(_ path: String?, _ pattern: String?) -> Bool {
            guard let path, let pattern else { return true }
            return fits(path, pattern) || fits(String(path.split(separator: "/").last ?? ""), pattern)
        }
        return call.operation == operation && matches(call.file, file) && matches(call.newFile, newFile)
    }

    /// The call with `*` for the parts of the path that may differ next time: numbers, and words with digits or with
    /// random capitals. It also stands for characters that a pattern or a story would misread.
    package var generalised: FileCall {
        var pattern = ""
        var rest = file[...]
        while !rest.isEmpty {
            let word = rest.prefix { $0.isASCII && ($0.isLetter || $0.isNumber) }
            let piece = word.isEmpty ? rest.prefix(1) : word
            rest = rest[piece.endIndex...]
            let isRandom = word.count(where: \.isUppercase) > 2 && word.contains(where: \.isLowercase)
            if word.isEmpty ? "._-/".contains(piece) : word.allSatisfy(\.isLetter) && !isRandom {
                pattern += piece
                continue
            }
            // `log12` keeps its letters, but a hexadecimal number does not.
            let letters = word.prefix(while: \.isLetter)
            if !isRandom, !letters.allSatisfy(\.isHexDigit), word.dropFirst(letters.count).allSatisfy(\.isNumber) {
                pattern += letters
            }
            if pattern.last != "*" { pattern += "*" }
        }
        return FileCall(operation, of: pattern)
    }
}

/// How often the nodes have made a ``FileCall/generalised`` call.
package struct FileCallCount: Equatable, Sendable {
    package private(set) var call: FileCall
    package var count: Int
    /// The time of the first, in microseconds since 1970.
    package private(set) var first: Int64

    package init(_ call: FileCall, count: Int, first: Int64) {
        self.call = call
        self.count = count
        self.first = first
    }
}

extension FileCallCount: APIDocument {
    package static var blank: Self { FileCallCount(FileCall(.create, of: ""), count: 0, first: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        var operation = call.operation
        var file = call.file
        fields.required("call", &operation, .fileOperation)
        fields.required("file", &file, .text)
        fields.required("count", &count, .largeCount)
        fields.required("first", &first, .microseconds)
        call = FileCall(operation, of: file)
    }
}

extension FieldFormat<FileCall.Operation> {
    static let fileOperation = word(expected: "a call on files").described(as: JSONSchema.text)
}
