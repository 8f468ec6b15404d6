extension JSONTape {
    /// Appends the canonical form of an entry (RFC 8785). Equal values have the same canonical form.
    ///
    /// Throws `JSONError.numberOutOfRange` for a number beyond the range of doubles; the output is then incomplete.
    package func appendCanonicalText(of entry: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        let memory = memory(holding: entry)
        defer { extendLifetime(memory) }
        try CanonicalWriter(entries: memory.entries, text: UnsafeBufferPointer(memory.text)).append(entry, to: &output)
    }
}

/// Writes the entries of a tape in canonical form. The parser has sorted the keys of objects already.
private struct CanonicalWriter {
    let entries: JSONEntries
    let text: UnsafeBufferPointer<UInt8>

    func append(_ entry: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        switch entry.kind {
        case .null, .bool: output.append(contentsOf: verbatim(entry))
        case .number: try appendNumber(entry, to: &output)
        case .string: appendString(entry, to: &output)
        case .array: try appendArray(entry, to: &output)
        case .object: try appendObject(entry, to: &output)
        }
    }

    private func verbatim(_ entry: JSONEntry) -> UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(rebasing: text[entry.range])
    }

    private func appendArray(_ array: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        var separator = UInt8(ascii: "[")
        var index = Int(array.index) + 1
        while index < Int(array.next) {
            output.append(separator)
            try append(entries[index], to: &output)
            separator = UInt8(ascii: ",")
            index = Int(entries[index].next)
        }
        if separator == UInt8(ascii: "[") { output.append(separator) }
        output.append(UInt8(ascii: "]"))
    }

    private func appendObject(_ object: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        if appendCanonicalMembers(of: object, to: &output) { return }
        var separator = UInt8(ascii: "{")
        var index = Int(object.nextKey)
        while index != 0 {
            let key = entries[index]
            output.append(separator)
            appendString(key, to: &output)
            output.append(UInt8(ascii: ":"))
            try append(entries[index + 1], to: &output)
            separator = UInt8(ascii: ",")
            index = Int(key.nextKey)
        }
        if separator == UInt8(ascii: "{") { output.append(separator) }
        output.append(UInt8(ascii: "}"))
    }

    /// Appends an object whose members are all in canonical form already, as in most transactions. Only their order may
    /// change.
    ///
    /// - Returns: whether it has appended the object.
    private func appendCanonicalMembers(of object: JSONEntry, to output: inout [UInt8]) -> Bool {
        let start = output.count
        // The canonical form has the same members in another order, without spaces. So it is never longer.
        output.append(addingCapacity: object.range.count) { span in
            span.withUnsafeMutableBufferPointer { space, count in
                count = copyCanonicalMembers(of: object, to: UnsafeMutableRawBufferPointer(space))
            }
        }
        return output.count > start
    }

    /// - Returns: the number of bytes written; 0 if not all members are canonical.
    private func copyCanonicalMembers(of object: JSONEntry, to space: UnsafeMutableRawBufferPointer) -> Int {
        guard let space = space.baseAddress, let text = text.baseAddress, object.nextKey != 0 else { return 0 }
        var end = 0
        var index = Int(object.nextKey)
        while index != 0 {
            let (key, value) = (entries[index], entries[index + 1])
            // A member can be copied only if there are no spaces around its colon.
            guard key.isCanonical, value.isCanonical, value.start == key.end &+ 1 else { return 0 }
            space.storeBytes(of: UInt8(ascii: end == 0 ? "{" : ","), toByteOffset: end, as: UInt8.self)
            let count = Int(value.end &- key.start)
            (space + end + 1).copyMemory(from: text + Int(key.start), byteCount: count)
            end += 1 + count
            index = Int(key.nextKey)
        }
        space.storeBytes(of: UInt8(ascii: "}"), toByteOffset: end, as: UInt8.self)
        return end + 1
    }

    private func appendString(_ string: JSONEntry, to output: inout [UInt8]) {
        // A text without escapes is canonical, because the parser accepts no unescaped character that needs one.
        guard !string.isCanonical else { return output.append(contentsOf: verbatim(string)) }
        output.append(UInt8(ascii: "\""))
        for byte in DecodedString(StringText(string, in: text).bytes) { output.appendJSONCharacter(byte) }
        output.append(UInt8(ascii: "\""))
    }

    private func appendNumber(_ number: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        let verbatim = verbatim(number)
        let text = UnsafeRawBufferPointer(verbatim)
        if number.isCanonical { return output.append(contentsOf: verbatim) }
        guard let value = DecimalNumber(text).double(text: text) else {
            throw .numberOutOfRange(offset: number.range.lowerBound)
        }
        ECMAScriptNumber.append(value, to: &output)
    }
}
