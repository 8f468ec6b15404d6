import Basics

/// Decides what a link with faults does to the messages of one direction: which of them are lost, and when the others
/// arrive.
package struct LinkConditions {
    package let impairment: LinkImpairment
    /// Decides which messages are lost.
    private var chance: SeededGenerator
    private let seed: UInt64
    /// How many messages of each type in ``LinkImpairment/drops`` were dropped.
    private var dropped: [Int]
    /// When the link has transmitted everything that was sent so far; matters only if its rate is limited.
    package private(set) var freeAt = Instant.origin

    /// - Parameters:
    ///   - seed: decides, together with the nodes' names, which messages are lost.
    ///   - before: the conditions to replace. Unchanged rules go on: the same messages are not lost again, and the
    ///     dropped ones stay counted. A new rate begins with an idle link.
    package init(
        _ impairment: LinkImpairment,
        seed: UInt64,
        from sender: String,
        to receiver: String,
        replacing before: LinkConditions? = nil
    ) {
        self.impairment = impairment
        self.seed = seed
        let known = before?.seed == seed ? before?.chance : nil
        chance = known ?? SeededGenerator(seed: seed ^ "\(sender) \(receiver)".stableHash)
        dropped = impairment.drops.map { drop in
            let place = before?.impairment.drops.firstIndex(of: drop)
            return place.flatMap { before?.dropped[$0] } ?? 0
        }
        if let before, before.impairment.bytesPerSecond == impairment.bytesPerSecond { freeAt = before.freeAt }
    }

    /// Decides whether a message is lost, and counts it if it is dropped because of its type.
    ///
    /// - Parameter type: the member `type` of the message in UTF-8; empty if it has none.
    package mutating func loses(type: UnsafeRawBufferPointer) -> Bool {
        drops(type: type) || !impairment.retransmits && drawLoss()
    }

    /// Decides by ``LinkImpairment/drops`` alone whether a message is lost, and counts it if so.
    package mutating func drops(type: UnsafeRawBufferPointer) -> Bool {
        for (index, drop) in impairment.drops.enumerated() where type.isType(drop.type) {
            guard dropped[index] < drop.limit ?? .max else { break }
            dropped[index] += 1
            return true
        }
        return false
    }

    /// Decides by ``LinkImpairment/loss`` alone whether the next message is lost.
    package mutating func drawLoss() -> Bool { draw(impairment.loss) }

    /// Decides whether something with this probability happens.
    package mutating func draw(_ probability: Double) -> Bool {
        probability > 0 && Double.random(in: 0..<1, using: &chance) < probability
    }

    /// Returns when a message arrives if it is sent now. It waits for the messages before it, takes the time that its
    /// bytes need at the limited rate, and is then delayed.
    package mutating func arrival(ofBytes count: Int, now: Instant) -> Instant {
        var sent = now
        if let rate = impairment.bytesPerSecond {
            sent = max(now, freeAt) + .transmission(ofBytes: count, perSecond: rate)
            freeAt = sent
        }
        return sent + .milliseconds(impairment.delayMilliseconds)
    }
}

extension Duration {
    package static func transmission(ofBytes count: Int, perSecond rate: Int) -> Duration {
        let (seconds, rest) = count.quotientAndRemainder(dividingBy: rate)
        return .seconds(seconds) + .nanoseconds(Double(rest) / Double(rate) * 1e9)
    }
}

extension UnsafeRawBufferPointer {
    /// Whether these bytes spell the type, in capital or small letters, as for `messages --type`.
    package func isType(_ type: String) -> Bool {
        func small(_ byte: UInt8) -> UInt8 {
            (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
        }
        return type.utf8.elementsEqual(self) { small($0) == small($1) }
    }
}
