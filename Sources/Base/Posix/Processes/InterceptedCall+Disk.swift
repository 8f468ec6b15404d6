import CLinux
import Glibc

extension InterceptedCall {
    /// What a disk has to provide for a call to succeed.
    package enum DiskNeed: Sendable {
        /// Blocks that the file does not have yet.
        case space
        /// The confirmation that data is durable.
        case sync
    }

    /// A write that is on the disk when its call returns.
    package struct DurableWrite {
        package let file: FileInfo
        package let offset: Int
        package let bytes: Int
        /// False if the write appends or uses its descriptor's offset, which another thread may move first.
        package let hasFixedOffset: Bool
    }

    /// Enough for the 65,530 mappings that a process may have by default.
    private static let maxMapsBytes = 16 << 20

    /// Returns what a call of any kind needs of a disk. Returns nil if it needs nothing, if the kernel will refuse its
    /// arguments, or if the caller cannot be inspected.
    ///
    /// - Parameters:
    ///   - folder: any folder on the disk.
    ///   - holds: returns whether the file at a canonical path counts as being on the disk.
    package func need(ofDiskAt folder: String, holding holds: (String) -> Bool) -> DiskNeed? {
        var raw = raw
        for index in 0..<linux_disk_request_count(&raw) {
            let request = linux_read_disk_request(&raw, index)
            let link = "/proc/\(thread)/fd/\(request.target)"
            switch request.operation {
            case LINUX_DISK_NOTHING: continue
            case LINUX_DISK_SYNC_MEMORY: return synchronisedMappings().contains(where: holds) ? .sync : nil
            case LINUX_DISK_SYNC_FILE_SYSTEM:
                let devices = [link, folder].map { try? FileInfo(at: $0, followingLinks: true).identity.device }
                guard devices[0] == devices[1] else { continue }
            default:
                guard let path = try? Directory.linkTarget(link), holds(path) else { continue }
            }
            if let need = try? need(of: request) { return need }
        }
        return nil
    }

    /// Returns nil unless the call writes to a file with `O_SYNC`, `O_DSYNC` or `O_DIRECT`, or with a flag of that effect.
    package func durableWrite() throws(SystemCallError) -> DurableWrite? {
        var raw = raw
        var request = linux_read_disk_request(&raw, 0)
        guard [LINUX_DISK_WRITE, LINUX_DISK_COPY, LINUX_DISK_SPLICE].contains(request.operation), request.bytes > 0,
            case let file = try FileInfo(at: "/proc/\(thread)/fd/\(request.target)", followingLinks: true),
            file.kind == .regular
        else { return nil }
        let process = try openThread().take()
        defer { close(process) }
        let target = try systemCall("pidfd_getfd", "thread \(thread)") {
            linux_take_descriptor(process, request.target)
        }
        defer { close(target) }
        let offset = linux_offset_of_durable_write(&request, target)
        if offset < 0 { return nil }
        return DurableWrite(
            file: file,
            offset: Int(offset),
            bytes: Int(request.bytes),
            hasFixedOffset: offset == request.offset
        )
    }

    private func need(of request: linux_disk_request) throws(SystemCallError) -> DiskNeed? {
        let process = try openThread().take()
        let target = linux_take_descriptor(process, request.target)
        let source = linux_take_descriptor(process, request.source)
        defer { for number in [process, target, source] where number >= 0 { close(number) } }
        return switch withUnsafePointer(to: request, { linux_need_of_disk_request($0, target, source) }) {
        case LINUX_NEEDS_SPACE: .space
        case LINUX_NEEDS_SYNC: .sync
        default: nil
        }
    }

    /// Returns the paths of the files that have a shared mapping in the range of an `msync` (proc_pid_maps(5)).
    func synchronisedMappings() -> [String] {
        let start = raw.arguments.0
        let end = start &+ raw.arguments.1
        guard start < end, let maps = try? File.read("/proc/\(thread)/maps", limitInBytes: Self.maxMapsBytes) else {
            return []
        }
        return String(decoding: maps, as: UTF8.self).split(separator: "\n").compactMap { line -> String? in
            let fields = line.split(separator: " ", maxSplits: 2)
            guard fields.count == 3, fields[1].hasSuffix("s") else { return nil }
            let bounds = fields[0].split(separator: "-").compactMap { UInt64($0, radix: 16) }
            guard bounds.count == 2, bounds[0] < end, start < bounds[1] else { return nil }
            return String(fields[2].drop { $0 != "/" })
        }
    }
}
