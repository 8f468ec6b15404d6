import Basics

/// Crashes unless the condition holds, so that libFuzzer keeps the input.
func require(_ condition: Bool, _ message: @autoclosure () -> String) {
    if !condition { fatalError(message()) }
}

extension SeededGenerator {
    /// A generator seeded with a hash of the input (FNV-1a), so that the input alone reproduces a crash.
    init(seededBy input: [UInt8]) {
        self.init(seed: input.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 })
    }
}

/// Ways to split the same bytes as a connection might: whole, in random pieces and, for short inputs, byte by byte.
func cuts(of input: [UInt8]) -> [[[UInt8]]] {
    var generator = SeededGenerator(seededBy: input)
    let cuts = [[input], input.split(using: &generator)]
    return input.count > 64 ? cuts : cuts + [input.byteByByte]
}
