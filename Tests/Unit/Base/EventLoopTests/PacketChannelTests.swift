import Basics
import EventLoop
import Posix
import Testing

@Suite struct PacketChannelTests {
    /// One end of a connection, and what it has received.
    private final class End {
        var channel: PacketChannel?
        var messages: [[UInt8]] = []
        var texts: [String] = []
        var hasEnded = false

        func attach(_ socket: consuming FileDescriptor, _ loop: EventLoop) throws {
            channel = try PacketChannel(
                socket,
                loop: loop,
                received: { [unowned self] message, descriptors in
                    messages.append(message)
                    while let descriptor = descriptors.take() { texts.append(Self.text(of: descriptor)) }
                },
                ended: { [unowned self] in hasEnded = true }
            )
        }

        private static func text(of file: borrowing FileDescriptor) -> String {
            var buffer = [UInt8](repeating: 0, count: 16)
            let transfer = try? buffer.withUnsafeMutableBytes { try file.read(into: $0) }
            guard case .bytes(let count) = transfer else { return "?" }
            return String(decoding: buffer.prefix(count), as: UTF8.self)
        }
    }

    /// Returns two ends that are connected through a socket in a folder of its own.
    private func connect(_ loop: EventLoop) throws -> (End, End) {
        let path = "/tmp/packets-\(CurrentProcess.pid)-\(UInt64.random(in: .min ... .max))"
        let listener = try StreamSocket.listenPrivately(at: path, forPackets: true)
        defer { _ = try? File.remove(path) }
        let (near, far) = (End(), End())
        try near.attach(StreamSocket.connectForPackets(toPath: path), loop)
        if let accepted = try listener.accept() { try far.attach(accepted, loop) }
        return (near, far)
    }

    @Test func messagesAndDescriptorsArriveWholeAndInOrder() throws {
        let loop = try EventLoop()
        let (near, far) = try connect(loop)
        let long = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
        let pair = try StreamSocket.pair()
        try pair.second.writeAll(Array("through".utf8))
        near.channel?.send([1])
        near.channel?.send(long, owning: [try pair.first.duplicate().take()])
        near.channel?.send([])
        #expect((near.channel?.waitingBytes ?? 0) > 0, "the socket has no room for all of it")
        while far.messages.count < 3 { try loop.turn() }
        #expect(far.messages == [[1], long, []])
        #expect(far.texts == ["through"])
        #expect(near.channel?.waitingBytes == 0)
        far.channel?.send([9])
        while near.messages.isEmpty { try loop.turn() }
        #expect(near.messages == [[9]])
    }

    @Test func theEndIsReported() throws {
        let loop = try EventLoop()
        let (near, far) = try connect(loop)
        near.channel?.cancel()
        near.channel = nil
        while !far.hasEnded { try loop.turn() }
        #expect(far.messages.isEmpty)
    }
}
