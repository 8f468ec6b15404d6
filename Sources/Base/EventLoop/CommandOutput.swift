import Posix

/// Collects what a command writes into a pipe. Of a long output, only the end is kept.
final class CommandOutput: EventSource {
    /// The size of one read, which is the capacity of a pipe.
    private static let pieceBytes = 64 << 10

    private let loop: EventLoop
    private let maxBytes: Int
    private var reader: FileDescriptor?
    private var text: [UInt8] = []
    private(set) var isTruncated = false

    /// - Parameter maxBytes: how much of the output to keep; nil for 64 KiB.
    init(_ loop: EventLoop, maxBytes: Int?) {
        self.maxBytes = maxBytes ?? Self.pieceBytes
        self.loop = loop
    }

    /// The lines that are not blank.
    var lines: [String] {
        text.split(separator: UInt8(ascii: "\n")).map { String(decoding: Self.withoutColours($0), as: UTF8.self) }
            .filter { !$0.allSatisfy(\.isWhitespace) }
    }

    /// Takes the end of the pipe to read from.
    func take(_ reader: consuming FileDescriptor) { self.reader = consume reader }

    /// Begins to read, if there is a pipe.
    func watch() throws(SystemCallError) {
        if let number = reader?.rawValue { try loop.register(number, source: self, interest: .readable) }
    }

    func close() {
        loop.deregister(self)
        reader = nil
    }

    override func ready(_ readiness: Readiness) { read() }

    /// Reads only once, so that a program that writes all the time does not block the loop.
    func read() {
        if reader == nil { return }
        var buffer = [UInt8](repeating: 0, count: Self.pieceBytes)
        let transfer = buffer.withUnsafeMutableBytes { (try? reader?.read(into: $0)) ?? .endOfFile }
        if transfer == .endOfFile { close() }
        guard case .bytes(let count) = transfer else { return }
        text += buffer[..<count]
        if text.count > maxBytes { isTruncated = true }
        text.removeFirst(max(0, text.count - maxBytes))
    }

    /// Removes the codes for colours (ECMA-48, section 5.4), which some programs write even to a pipe.
    private static func withoutColours(_ line: ArraySlice<UInt8>) -> [UInt8] {
        var plain: [UInt8] = []
        var rest = line
        while let byte = rest.popFirst() {
            if byte == 0x1B, rest.first == UInt8(ascii: "[") {
                rest = rest.dropFirst().drop { !(0x40...0x7E).contains($0) }.dropFirst()
            } else {
                plain.append(byte)
            }
        }
        return plain
    }
}
