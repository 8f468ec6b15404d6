import CLinux
import Glibc

/// Descriptors that arrived with a packet. Those that nobody takes are closed.
package struct ReceivedDescriptors: ~Copyable {
    private var numbers: [Int32]

    init(owning numbers: [Int32]) {
        self.numbers = numbers
    }

    deinit {
        for number in numbers { _ = close(number) }
    }

    /// Returns the next descriptor, in the order in which they were sent; nil if none is left.
    package mutating func take() -> FileDescriptor? {
        numbers.isEmpty ? nil : FileDescriptor(owning: numbers.removeFirst())
    }
}

/// Packets over Unix sockets (SOCK_SEQPACKET), which can carry descriptors into another process.
extension FileDescriptor {
    /// The most descriptors that a packet carries.
    package static let descriptorsPerPacket = Int(LINUX_PACKET_DESCRIPTORS)

    /// Sends a packet with duplicates of these descriptors.
    ///
    /// - Returns: false if the peer has to read others first.
    package func send(packet: UnsafeRawBufferPointer, with descriptors: [Int32] = []) throws(SystemCallError) -> Bool {
        do {
            _ = try systemCall("sendmsg", "packet") {
                linux_send_packet(rawValue, packet.baseAddress, packet.count, descriptors, Int32(descriptors.count))
            }
            return true
        } catch let error where error.wouldBlock {
            return false
        }
    }

    /// The result of ``receivePacket(into:)``.
    package enum ReceivedPacket: ~Copyable {
        case packet(bytes: Int, ReceivedDescriptors)
        case wouldBlock
        case endOfFile
    }

    /// Receives a packet.
    package func receivePacket(into buffer: UnsafeMutableRawBufferPointer) throws(SystemCallError) -> ReceivedPacket {
        var numbers = [Int32](repeating: -1, count: Self.descriptorsPerPacket)
        var count: Int32 = 0
        let length: Int
        do {
            length = try systemCall("recvmsg", "packet") {
                linux_receive_packet(rawValue, buffer.baseAddress, buffer.count, &numbers, &count)
            }
        } catch let error where error.wouldBlock {
            return .wouldBlock
        } catch let error where error.isPeerGone {
            return .endOfFile
        }
        // Packets are never empty, so a length of 0 means that the peer has closed the socket.
        if length == 0 { return .endOfFile }
        return .packet(bytes: length, ReceivedDescriptors(owning: Array(numbers.prefix(Int(count)))))
    }
}
