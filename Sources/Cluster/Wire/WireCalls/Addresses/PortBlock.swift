import Posix

/// Sixteen ports of the machine, which no other temporary mesh takes while this object lives.
///
/// A port looks free whenever its node is down. So each block has a name among the abstract Unix sockets.
package final class PortBlock {
    /// The ports to choose from. They lie below the system's ephemeral ports.
    package static let range = 20_000..<32_000
    package static let size = 16
    /// How many random choices are tried before the range counts as full.
    package static let maxAttempts = 200

    let ports: Range<Int>
    private let name: FileDescriptor

    /// Claims the block that begins at `number` × ``size``; nil if another mesh has it.
    package init?(number: Int) throws(SystemCallError) {
        guard let name = try StreamSocket.claim(abstractName: "supervisor-ports-\(number)") else { return nil }
        self.name = name
        ports = number * Self.size..<(number + 1) * Self.size
    }

    /// Returns whether any program could bind a port, at any address, for TCP and for UDP.
    package static func isFree(_ port: UInt16) -> Bool {
        SocketAddress.loopbacks(port: 0).map { $0.ipFamily.any.with(port: port) }.allSatisfy { address in
            do throws(SystemCallError) {
                try StreamSocket.make(for: address).bind(to: address)
                try Datagram.socket(for: address).bind(to: address)
                return true
            } catch {
                return !error.isAddressInUse
            }
        }
    }
}
