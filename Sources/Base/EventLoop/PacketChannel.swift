import Basics
import Glibc
import Posix

/// Exchanges messages and descriptors with another process, over a Unix socket that takes packets.
///
/// Messages arrive whole and in order. They may be longer than a packet: the first byte of each packet tells whether
/// another one with more of the same message follows. Descriptors travel with the last one.
package final class PacketChannel: EventSource {
    /// The payload of one packet; the kernel's own limit is about three times as much.
    private static let maxPieceBytes = 60 << 10
    /// How many packets are read in one turn, so that they cannot delay other events for long.
    private static let packetsPerTurn = 64

    private struct Waiting {
        let packet: [UInt8]
        let descriptors: [Int32]
    }

    private let socket: FileDescriptor
    private let loop: EventLoop
    private let received: ([UInt8], inout ReceivedDescriptors) -> Void
    private let ended: () -> Void
    private var output: [Waiting] = []
    /// Whether the loop reports room for more output.
    private var awaitsRoom = false
    /// The first pieces of a message that has not arrived whole.
    private var beginning: [UInt8] = []
    /// How many bytes wait until the other process has read what was sent before.
    package private(set) var waitingBytes = 0

    /// - Parameters:
    ///   - received: called with each message.
    ///   - ended: called once when the other process has closed its end, or has exited.
    package init(
        _ socket: consuming FileDescriptor,
        loop: EventLoop,
        received: @escaping ([UInt8], inout ReceivedDescriptors) -> Void,
        ended: @escaping () -> Void
    ) throws(SystemCallError) {
        self.socket = socket
        self.loop = loop
        self.received = received
        self.ended = ended
        super.init()
        try loop.register(self.socket.rawValue, source: self, interest: .readable)
    }

    deinit {
        for waiting in output { Self.close(waiting.descriptors) }
    }

    /// Closes this end. What still waits is not sent.
    package func cancel() {
        loop.deregister(self)
        for waiting in output { Self.close(waiting.descriptors) }
        output = []
        waitingBytes = 0
    }

    /// Sends a message, and descriptors, which are closed here once they are sent.
    package func send(_ message: [UInt8], owning descriptors: [Int32] = []) {
        guard isRegistered else { return Self.close(descriptors) }
        var rest = message[...]
        while rest.count > Self.maxPieceBytes {
            enqueue([1] + rest.prefix(Self.maxPieceBytes), [])
            rest = rest.dropFirst(Self.maxPieceBytes)
        }
        enqueue([0] + rest, descriptors)
        flush()
    }

    private func enqueue(_ packet: [UInt8], _ descriptors: [Int32]) {
        output.append(Waiting(packet: packet, descriptors: descriptors))
        waitingBytes += packet.count
    }

    private func flush() {
        var sent = 0
        while sent < output.count {
            let next = output[sent]
            // A failed send needs no handling here: if the other process has gone, the next read reports that.
            let isSent = try? next.packet.withUnsafeBytes { packet throws(SystemCallError) in
                try socket.send(packet: packet, with: next.descriptors)
            }
            if isSent == false { break }
            Self.close(next.descriptors)
            waitingBytes -= next.packet.count
            sent += 1
        }
        output.removeFirst(sent)
        guard awaitsRoom == output.isEmpty else { return }
        awaitsRoom = !output.isEmpty
        // Changing the interest cannot fail for a registered descriptor.
        try? loop.modify(self, interest: awaitsRoom ? [.readable, .writable] : .readable)
    }

    package override func ready(_ readiness: Readiness) {
        if readiness.contains(.writable) { flush() }
        for _ in 0..<Self.packetsPerTurn where isRegistered {
            guard readPacket() else { return }
        }
    }

    /// Reads messages as they arrive, without a turn of the loop, until a condition holds or the time is up.
    package func read(until isDone: () -> Bool, deadline: Instant) throws(SystemCallError) {
        while isRegistered, !isDone(), try Readable.wait(for: [socket.rawValue], until: deadline) { readRest() }
    }

    /// Reads everything that has arrived, without waiting for a turn of the loop.
    package func readRest() {
        while isRegistered, readPacket() {}
    }

    /// Returns false if nothing more can be read now.
    private func readPacket() -> Bool {
        withUnsafeTemporaryAllocation(byteCount: Self.maxPieceBytes + 1, alignment: 16) { buffer in
            do throws(SystemCallError) {
                switch try socket.receivePacket(into: buffer) {
                case .packet(let count, var descriptors):
                    beginning.append(contentsOf: buffer[1..<count])
                    if buffer[0] == 0 {
                        let message = beginning
                        beginning = []
                        received(message, &descriptors)
                    }
                    return true
                case .wouldBlock: return false
                case .endOfFile: break
                }
            } catch {
                // A read error closes the channel, as the end of the stream does.
            }
            cancel()
            ended()
            return false
        }
    }

    private static func close(_ descriptors: [Int32]) {
        for descriptor in descriptors { _ = FileDescriptor(owning: descriptor) }
    }
}
