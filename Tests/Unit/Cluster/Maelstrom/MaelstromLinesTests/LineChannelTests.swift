import Basics
import EventLoop
import MaelstromModel
import Posix
import Testing

@testable import MaelstromLines

@Suite struct LineChannelTests {
    /// Sends pieces from one channel to another, and returns what the other has made of them.
    private func received(_ pieces: [[UInt8]]) throws -> [String] {
        let loop = try EventLoop()
        let pair = try StreamSocket.pair()
        let channel = {
            try LineChannel(
                reading: try FileDescriptor.duplicate(of: $0, atLeast: 0),
                writing: try FileDescriptor.duplicate(of: $0, atLeast: 0),
                isSocket: true,
                loop
            )
        }
        let (sender, receiver) = (try channel(pair.first.rawValue), try channel(pair.second.rawValue))
        _ = consume pair
        var events: [String] = []
        receiver.handler = { event in
            switch event {
            case .line(let line): events.append(String(decoding: line, as: UTF8.self))
            case .tooLong: events.append("too long")
            case .unfinishedLine: break
            case .end: events.append("end")
            }
        }
        for piece in pieces {
            sender.append { $0 += piece }
            sender.flush()
            repeat { try loop.turn(until: .origin) } while sender.waitingBytes > 0
        }
        sender.close()
        while events.last != "end" { try loop.turn() }
        return events
    }

    @Test(arguments: [1, 2, 3, 7, 100])
    func linesAreTheSameWhereverTheyAreSplit(size: Int) throws {
        let text = Array("one\n\n \r\ntwo words\nthree\nunfinished".utf8)
        let pieces = stride(from: 0, to: text.count, by: size).map { Array(text[$0...].prefix(size)) }
        #expect(try received(pieces) == ["one", "two words", "three", "end"])
    }

    @Test func aLineThatIsTooLongIsSkippedAndReportedOnce() throws {
        let long = [UInt8](repeating: UInt8(ascii: "x"), count: MaelstromLimits.lineBytes + (1 << 20))
        #expect(
            try received([Array("before\n".utf8) + long + Array("\nafter\n".utf8)]) == [
                "before", "too long", "after", "end",
            ]
        )
    }
}
