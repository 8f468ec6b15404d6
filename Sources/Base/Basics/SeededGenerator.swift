/// A small, fast random number generator (SplitMix64, Steele, Lea and Flood 2014). Equal seeds give equal sequences, so
/// that a simulation can be repeated.
package struct SeededGenerator: RandomNumberGenerator, Sendable {
    private var state: UInt64

    package init(seed: UInt64) {
        state = seed
    }

    package mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}

extension String {
    /// The 64-bit FNV-1a hash of the text. Unlike `hashValue`, it is the same in every process.
    package var stableHash: UInt64 {
        utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    /// ``stableHash`` with its bits mixed, so that a sum of fingerprints identifies a set of texts.
    package var fingerprint: UInt64 {
        var generator = SeededGenerator(seed: stableHash)
        return generator.next()
    }
}
