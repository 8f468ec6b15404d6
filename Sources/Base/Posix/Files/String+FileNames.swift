/// A name in Linux is any sequence of bytes, but a `String` holds only Unicode. As Python does (PEP 383), we keep the bytes
/// of a name that is not UTF-8 in reserved code points, and restore them for each system call.
extension String {
    /// The code points for the bytes 0x80 to 0xFF. They are for private use, and begin with the byte 0xF4 in UTF-8.
    private static let escapes: ClosedRange<UInt32> = 0x10_FE80...0x10_FEFF

    /// Reads a name or a path that the kernel has returned, without losing a byte.
    init(systemPath bytes: some Collection<UInt8>) {
        let slash = UInt8(ascii: "/")
        if let text = String(validating: bytes, as: UTF8.self), !text.hasEscapes {
            self = text
        } else if bytes.contains(slash) {
            let names = Array(bytes).split(separator: slash, omittingEmptySubsequences: false)
            self = names.map { String(systemPath: $0) }.joined(separator: "/")
        } else {
            let scalars = bytes.map { UInt32($0) + ($0 < 0x80 ? 0 : Self.escapes.lowerBound - 0x80) }
            self.init(decoding: scalars, as: UTF32.self)
        }
    }

    /// The path as a C string for a system call.
    package var systemPath: [CChar] {
        guard hasEscapes else { return Array(utf8CString) }
        let bytes = unicodeScalars.flatMap { scalar in
            Self.escapes.contains(scalar.value) ? [UInt8(truncatingIfNeeded: scalar.value)] : Array(scalar.utf8)
        }
        return bytes.map(CChar.init(bitPattern:)) + [0]
    }

    private var hasEscapes: Bool {
        utf8.withContiguousStorageIfAvailable { $0.contains(0xF4) } != false
            && unicodeScalars.contains { Self.escapes.contains($0.value) }
    }
}
