import Basics
import ControlAPI
import Supervision

@testable import WireModel

/// Lets two programs talk through the relay, as WebSocket or as whatever the input looks like.
///
/// The first byte chooses the faults, the second one how many of the other bytes the dialler says before the accepter
/// answers with the rest.
@_cdecl("LLVMFuzzerTestOneInput")
func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: start, count: count))
    guard input.count > 2 else { return 0 }
    let middle = min(input.count, 2 + Int(input[1]))
    let talk = [Array(input[2..<middle]), Array(input[middle...])]
    let impairment = impairments[Int(input[0]) % impairments.count]
    for isWebSocket in [false, true] {
        var generator = SeededGenerator(seededBy: input)
        let heard = relay(talk, isWebSocket: isWebSocket, impairment, &generator)
        for (said, heard) in zip(talk, heard) {
            require(heard.count <= said.count, "\(said) arrives as more: \(heard)")
            if impairment.losesMessages { continue }
            require(withoutOffers(heard) == withoutOffers(said), "\(said) arrives as \(heard)")
        }
    }
    return 0
}

private let impairments = [
    LinkImpairment.none,
    LinkImpairment(delayMilliseconds: 5),
    LinkImpairment(bytesPerSecond: 1_000),
    LinkImpairment(loss: 0.5),
    LinkImpairment(drops: [MessageDrop(type: "A", limit: 1), MessageDrop(type: "B")]),
]

private let openings = [
    "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n",
    "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n",
]

/// Returns what arrives of what each side says, in pieces and by turns.
private func relay(
    _ talk: [[UInt8]],
    isWebSocket: Bool,
    _ impairment: LinkImpairment,
    _ generator: inout SeededGenerator
) -> [[UInt8]] {
    var (dialler, accepter) = (MessageStream(.dialler), MessageStream(.accepter))
    let recorder = MessageRecorder(maxBatchBytes: 1 << 20)
    // Traps split the pieces, and must lose no byte.
    let traps = ArmedTraps()
    for nth in 2...3 { traps.arm(Trap(id: nth, nth: nth, deliversHalf: nth == 2)) }
    var now = Instant.origin
    var heard: [[UInt8]] = [[], []]
    let links = [LinkDirection(from: NodeName(1), to: NodeName(2)), LinkDirection(from: NodeName(2), to: NodeName(1))]

    func say(_ piece: [UInt8], _ index: Int) {
        var piece = piece
        now = now + .milliseconds(1)
        let context = StreamContext(on: links[index], now: now, microseconds: 0, recorder: recorder, traps: traps)
        piece.withUnsafeMutableBytes { bytes -> Void in
            if index == 0 {
                dialler.receive(bytes, context, opposite: &accepter) { bytes, _, _ in heard[0] += bytes }
            } else {
                accepter.receive(bytes, context, opposite: &dialler) { bytes, _, _ in heard[1] += bytes }
            }
        }
    }

    if isWebSocket {
        for index in 0...1 { say(Array(openings[index].utf8), index) }
        heard = [[], []]
    }
    for link in links { link.apply(impairment, seed: 1) }
    var pieces = talk.map { $0.split(using: &generator)[...] }
    while !pieces.allSatisfy(\.isEmpty) {
        for index in 0...1 { if let piece = pieces[index].popFirst() { say(piece, index) } }
    }
    recorder.take(now: now) { _ in }
    return heard
}

/// The relay renames the field with which a client offers compression; see ``MessageStream``.
private func withoutOffers(_ bytes: [UInt8]) -> [UInt8] {
    let name = Array("\nsec-websocket-extension".utf8)
    var bytes = bytes
    var start = 0
    while let end = bytes[start...].firstIndex(of: UInt8(ascii: "\n")), end + name.count < bytes.count {
        let isIt = zip(bytes[end...], name).allSatisfy { $0 | 0x20 == $1 | 0x20 }
        if isIt { bytes[end + name.count] = UInt8(ascii: "x") }
        start = end + 1
    }
    return bytes
}
