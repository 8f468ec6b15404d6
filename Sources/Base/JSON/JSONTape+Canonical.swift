extension JSONTape {
    /// Appends the canonical form of an entry (RFC 8785). Equal values have the same canonical form.
    ///
    /// The RFC rounds every number to a double, so 1234567890123456789 and 1234567890123456790 would get the same form.
    /// This method departs from it: a whole number keeps all its digits if the RFC's form would have another value.
    ///
    /// Throws `JSONError.numberOutOfRange` for a number beyond the range of doubles; the output is then incomplete.
    ///
    /// - Parameter roundsWholeNumbers: true to follow the RFC for those numbers too.
    /// - Returns: whether the entry has such a number.
    @discardableResult
    package func appendCanonicalText(of entry: JSONEntry, to output: inout [UInt8], roundsWholeNumbers: Bool = false)
        throws(JSONError) -> Bool
    {
        let memory = memory(holding: entry)
        defer { extendLifetime(memory) }
        var writer = CanonicalWriter(
            entries: memory.entries,
            text: UnsafeBufferPointer(memory.text),
            roundsWholeNumbers: roundsWholeNumbers
        )
        try writer.append(entry, to: &output)
        return writer.hasLongWholeNumber
    }
}

/// Writes the entries of a tape in canonical form. The parser has sorted the keys of objects already.
private struct CanonicalWriter {
    let entries: JSONEntries
    let text: UnsafeBufferPointer<UInt8>
    let roundsWholeNumbers: Bool
    var hasLongWholeNumber = false

    mutating func append(_ entry: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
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

    private mutating func appendArray(_ array: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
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

    private mutating func appendObject(_ object: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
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

    private mutating func appendNumber(_ number: JSONEntry, to output: inout [UInt8]) throws(JSONError) {
        let verbatim = verbatim(number)
        let text = UnsafeRawBufferPointer(verbatim)
        if number.isCanonical { return output.append(contentsOf: verbatim) }
        let decimal = DecimalNumber(text)
        guard let value = decimal.double(text: text) else { throw .numberOutOfRange(offset: number.range.lowerBound) }
        let start = output.count
        ECMAScriptNumber.append(value, to: &output)
        // A double holds every whole number below 2^53.
        guard abs(value) >= 0x1p53, decimal.exponent >= 0 else { return }
        let digits = DecimalNumber.significantDigits(of: verbatim)
        let rounded = output.withUnsafeBytes { DecimalNumber(UnsafeRawBufferPointer(rebasing: $0[start...])) }
        if rounded.exponent == decimal.exponent, digits == DecimalNumber.significantDigits(of: output[start...]) {
            return
        }
        hasLongWholeNumber = true
        if roundsWholeNumbers { return }
        output.removeSubrange(start...)
        if decimal.isNegative { output.append(UInt8(ascii: "-")) }
        output += digits
        output += repeatElement(UInt8(ascii: "0"), count: decimal.exponent)
    }
}
