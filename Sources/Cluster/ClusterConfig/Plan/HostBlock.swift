import Supervision

/// The addresses of a cluster with `hosts: separate`: 1,024 in a row in 127/8, of which node N has the Nth.
package struct HostBlock: Codable, Hashable, Sendable {
    private static let size: UInt32 = 1_024
    /// Leaves out 127.0.0.0/16, where people and systems choose addresses by hand, and the block of copies.
    private static let range: Range<UInt32> = 0x7F02_0000..<0x7FFF_0000

    /// The block of temporary copies, which can all have the same because each has a loopback of its own.
    package static let ofCopies = HostBlock(base: 0x7F01_0000)

    /// The first address, as a number.
    package let base: UInt32

    package init(base: UInt32) {
        self.base = base - base % Self.size
    }

    /// Returns one of about 16,000 blocks; the next number gives the next block.
    package init(choosingBy number: UInt64) {
        let count = UInt64(Self.range.count) / UInt64(Self.size)
        base = Self.range.lowerBound + UInt32(number % count) * Self.size
    }

    package func address(of node: NodeName) -> UInt32 { base + UInt32(node.number) }

    /// Returns the number of the node that would have this address; nil for an address outside the block.
    package func node(at address: UInt32) -> NodeName? {
        address > base && address - base < Self.size ? NodeName(Int(address - base)) : nil
    }

    /// Returns a node's address as text, such as `127.77.4.1`.
    package func host(of node: NodeName) -> String {
        [24, 16, 8, 0].map { String(address(of: node) >> $0 & 0xFF) }.joined(separator: ".")
    }
}
