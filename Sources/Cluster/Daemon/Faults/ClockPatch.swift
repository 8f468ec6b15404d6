/// The changes to an x86-64 vDSO that add an offset to the wall clock.
///
/// Programs in every language read the time from the vDSO, a library that the kernel maps into each process. The patch puts
/// replacements into the unused end of its last page, and a jump at the start of each function. The functions' bodies stay
/// as they are, so a thread that is inside one finishes its call.
struct ClockPatch {
    private static let jumpBytes = 5
    /// The room for each replacement.
    private static let slotBytes = 48

    /// The replacements. Each runs with the offset in r8, which system calls preserve, and needs no stack.
    private static let functions: [(name: String, instructions: [[UInt8]])] = [
        (
            "__vdso_clock_gettime",
            [
                [0xB8, 228, 0, 0, 0], [0x0F, 0x05],  // mov eax, SYS_clock_gettime; syscall
                [0x85, 0xC0], [0x75, 18],  // test eax, eax; jnz end
                [0x83, 0xFF, 11], [0x77, 13],  // cmp edi, CLOCK_TAI; ja end
                [0xB9, 0x21, 0x09, 0, 0],  // mov ecx, a bit each for CLOCK_REALTIME, its _COARSE and _ALARM, and TAI
                [0x0F, 0xA3, 0xF9], [0x73, 3],  // bt ecx, edi; jnc end
                [0x4C, 0x01, 0x06],  // add [rsi], r8
            ]
        ),
        (
            "__vdso_gettimeofday",
            [
                [0xB8, 96, 0, 0, 0], [0x0F, 0x05],  // mov eax, SYS_gettimeofday; syscall
                [0x48, 0x89, 0xF9], [0xE3, 3],  // mov rcx, rdi; jrcxz end
                [0x4C, 0x01, 0x01],  // add [rcx], r8
            ]
        ),
        (
            "__vdso_time",
            [
                [0x48, 0x89, 0xFA], [0x31, 0xFF],  // mov rdx, rdi; xor edi, edi
                [0xB8, 201, 0, 0, 0], [0x0F, 0x05],  // mov eax, SYS_time; syscall
                [0x4C, 0x01, 0xC0],  // add rax, r8
                [0x48, 0x89, 0xD1], [0xE3, 3],  // mov rcx, rdx; jrcxz end
                [0x48, 0x89, 0x01],  // mov [rcx], rax
            ]
        ),
    ]

    /// The vDSO as the kernel provides it.
    let image: [UInt8]
    /// Where each of ``functions`` begins.
    private let entries: [Int]

    /// Returns nil if the image is for another processor, lacks a function or has no room.
    init?(_ image: [UInt8]) {
        let file = ELFImage(bytes: image)
        guard file.isForAMD64, file.loadedBytes + Self.functions.count * Self.slotBytes <= image.count else {
            return nil
        }
        self.image = image
        entries = Self.functions.compactMap { file.symbol($0.name) }.filter { $0.count >= Self.jumpBytes }.map(
            \.lowerBound
        )
        guard entries.count == Self.functions.count else { return nil }
    }

    /// Whether a thread that continues at this place would land in the middle of a jump.
    func splitsJump(at place: Int) -> Bool {
        entries.contains { place > $0 && place < $0 + Self.jumpBytes }
    }

    /// Returns what to write, in order. Restoring the clock leaves the replacements, in which a thread may still be.
    func writes(forOffset seconds: Int32) -> [(place: Int, bytes: [UInt8])] {
        if seconds == 0 { return entries.map { ($0, Array(image[$0..<$0 + Self.jumpBytes])) } }
        return entries.enumerated().flatMap { index, entry -> [(place: Int, bytes: [UInt8])] in
            let slot = image.count - (index + 1) * Self.slotBytes
            var code = [0x49, 0xC7, 0xC0] + Self.bytes(of: seconds)  // mov r8, seconds
            code += Self.functions[index].instructions.joined()
            code.append(0xC3)  // end: ret
            let distance = Int32(slot - entry - Self.jumpBytes)
            return [(slot, code), (entry, [0xE9] + Self.bytes(of: distance))]
        }
    }

    private static func bytes(of number: Int32) -> [UInt8] { withUnsafeBytes(of: number.littleEndian, Array.init) }
}

/// A 64-bit ELF file whose addresses equal its offsets. The positions of the fields follow from elf(5).
private struct ELFImage {
    let bytes: [UInt8]

    var isForAMD64: Bool { bytes.starts(with: "\u{7F}ELF\u{2}".utf8) && number(at: 18, bytes: 2) == 62 }

    /// The end of the last segment. No running program needs what follows.
    var loadedBytes: Int {
        let segments = (0..<number(at: 56, bytes: 2)).map { number(at: 32) + $0 * 56 }
        return segments.map { number(at: $0 + 8) + number(at: $0 + 40) }.max() ?? bytes.count
    }

    /// Returns the place of a dynamic symbol.
    func symbol(_ name: String) -> Range<Int>? {
        let section = { (index: Int) in number(at: 40) + index * 64 }
        let dynamicSymbols = 11
        let sections = (0..<number(at: 60, bytes: 2)).map(section)
        guard let table = sections.first(where: { number(at: $0 + 4) == dynamicSymbols }) else { return nil }
        let (start, size) = (number(at: table + 24), number(at: table + 32))
        let names = number(at: section(number(at: table + 40)) + 24)
        for symbol in stride(from: start, to: min(start + size, bytes.count), by: 24)
        where bytes.dropFirst(names + number(at: symbol)).starts(with: "\(name)\0".utf8) {
            let (place, length) = (number(at: symbol + 8), number(at: symbol + 16))
            return place + length <= bytes.count ? place..<place + length : nil
        }
        return nil
    }

    /// Returns the low bytes of a field; 0 beyond the file.
    private func number(at place: Int, bytes count: Int = 4) -> Int {
        bytes.dropFirst(place).prefix(count).reversed().reduce(0) { $0 << 8 | Int($1) }
    }
}
