import CLinux
import Glibc

extension FileDescriptor {
    /// Reads from an offset of a file, up to the size of the buffer.
    ///
    /// - Returns: the number of bytes read; 0 at the end of the file.
    package func read(
        into buffer: UnsafeMutableRawBufferPointer,
        at offset: Int64
    ) throws(SystemCallError) -> Int {
        return try systemCall("pread", "\(buffer.count) bytes at \(offset)") {
            pread(rawValue, buffer.baseAddress, buffer.count, off_t(offset))
        }
    }

    /// Keeps the kernel from reading more of the file than is asked for. It is only a hint, so a refusal does no harm.
    package func disableReadahead() { _ = posix_fadvise(rawValue, 0, 0, POSIX_FADV_RANDOM) }

    /// Fills the buffer from an offset of a file.
    ///
    /// - Throws: EIO if the file ends before the buffer is full.
    package func readAll(into buffer: UnsafeMutableRawBufferPointer, at offset: Int64) throws(SystemCallError) {
        var done = 0
        while done < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[done...])
            let count = try read(into: rest, at: offset + Int64(done))
            guard count > 0 else { throw SystemCallError("pread", "\(buffer.count) bytes at \(offset)", code: EIO) }
            done += count
        }
    }

    /// Returns the bytes at these offsets, all of which the file must have.
    package func read(_ range: Range<Int64>) throws(SystemCallError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        try bytes.withUnsafeMutableBufferPointer { space throws(SystemCallError) in
            try readAll(into: UnsafeMutableRawBufferPointer(space), at: range.lowerBound)
        }
        return bytes
    }
}

extension FileDescriptor {
    /// Writes all the bytes at the current position, and waits as long as that takes: for blocking descriptors.
    package func writeAll(_ bytes: UnsafeRawBufferPointer) throws(SystemCallError) {
        try Self.all(of: bytes, "write") { rest, _ in Glibc.write(rawValue, rest.baseAddress, rest.count) }
    }

    /// Writes all the bytes at an offset of a file, which grows if necessary.
    package func writeAll(_ bytes: UnsafeRawBufferPointer, at offset: Int64) throws(SystemCallError) {
        try Self.all(of: bytes, "pwrite") { rest, done in
            pwrite(rawValue, rest.baseAddress, rest.count, off_t(offset) + off_t(done))
        }
    }

    /// Sets the size of the file: cuts it, or appends zeros.
    package func truncate(toBytes size: Int64) throws(SystemCallError) {
        _ = try systemCall("ftruncate", "descriptor \(rawValue)") { ftruncate(rawValue, off_t(size)) }
    }

    /// Waits until the content and all attributes of the file are on the disk (fsync); for a folder, its names.
    package func synchronise() throws(SystemCallError) {
        _ = try systemCall("fsync", "descriptor \(rawValue)") { fsync(rawValue) }
    }

    /// Flushes the whole file system that contains this file (syncfs). This is faster than syncing many files one by one.
    package func synchroniseFileSystem() throws(SystemCallError) {
        _ = try systemCall("syncfs", "descriptor \(rawValue)") { linux_sync_file_system(rawValue) }
    }

    private static func all(
        of bytes: UnsafeRawBufferPointer,
        _ name: StaticString,
        _ call: (_ rest: UnsafeRawBufferPointer, _ done: Int) -> Int
    ) throws(SystemCallError) {
        var done = 0
        while done < bytes.count {
            done += try systemCall(name, "\(bytes.count) bytes") {
                call(UnsafeRawBufferPointer(rebasing: bytes[done...]), done)
            }
        }
    }
}

extension FileDescriptor {
    /// As ``writeAll(_:)-(UnsafeRawBufferPointer)``.
    package func writeAll(_ bytes: [UInt8]) throws(SystemCallError) {
        try lend(bytes) { pointer throws(SystemCallError) in try writeAll(pointer) }
    }

    /// As ``writeAll(_:at:)-(UnsafeRawBufferPointer,Int64)``.
    package func writeAll(_ bytes: [UInt8], at offset: Int64) throws(SystemCallError) {
        try lend(bytes) { pointer throws(SystemCallError) in try writeAll(pointer, at: offset) }
    }

    /// Does the same as `withUnsafeBytes`, which has no typed throws.
    private func lend(
        _ bytes: [UInt8],
        to body: (UnsafeRawBufferPointer) throws(SystemCallError) -> Void
    ) throws(SystemCallError) {
        try bytes.withUnsafeBufferPointer { buffer throws(SystemCallError) in
            try body(UnsafeRawBufferPointer(buffer))
        }
    }
}

/// Freeing space of a log file while others keep writing to it.
extension FileDescriptor {
    /// Removes bytes from the beginning of a file. The rest moves up, and writers that append continue at the new end.
    ///
    /// - Parameter count: a multiple of the file system's block size, less than the file's size.
    /// - Throws: EOPNOTSUPP if the file system does not support this, EINVAL for another count.
    package func removeStart(bytes count: Int64) throws(SystemCallError) {
        _ = try systemCall("fallocate", "descriptor \(rawValue)") { linux_collapse_start(rawValue, off_t(count)) }
    }

    /// Frees the disk space of a range. The file keeps its size and reads as zeros there.
    ///
    /// - Throws: EOPNOTSUPP if the file system does not support this.
    package func releaseSpace(_ range: Range<Int64>) throws(SystemCallError) {
        _ = try systemCall("fallocate", "descriptor \(rawValue)") {
            linux_release_range(rawValue, off_t(range.lowerBound), off_t(range.upperBound - range.lowerBound))
        }
    }

    /// Returns the first offset with content at or behind `offset`, skipping released ranges; nil if there is none.
    package func firstData(from offset: Int64 = 0) throws(SystemCallError) -> Int64? {
        do {
            return Int64(try systemCall("lseek", "descriptor \(rawValue)") { linux_next_data(rawValue, off_t(offset)) })
        } catch let error where error.code == ENXIO {
            return nil
        }
    }

    /// Copies a range to the current position of another file, in the kernel; shares the blocks if the file system can.
    package func copy(_ range: Range<Int64>, to target: borrowing FileDescriptor) throws(SystemCallError) {
        let (source, target) = (rawValue, target.rawValue)
        var offset = range.lowerBound
        while offset < range.upperBound {
            let rest = range.upperBound - offset
            let count = try systemCall("copy_file_range", "descriptor \(source)") {
                linux_copy_range(source, off_t(offset), target, Int(rest))
            }
            guard count > 0 else { throw SystemCallError("copy_file_range", "descriptor \(source)", code: EIO) }
            offset += Int64(count)
        }
    }
}

extension FileDescriptor {
    /// Takes the advisory lock of the file (flock), which lasts until the descriptor is closed; false if it is taken.
    package func tryLocking() throws(SystemCallError) -> Bool {
        do {
            _ = try systemCall("flock", "descriptor \(rawValue)") { flock(rawValue, LOCK_EX | LOCK_NB) }
            return true
        } catch let error where error.code == EWOULDBLOCK {
            return false
        }
    }
}

/// Extended attributes (xattr(7)), which survive a rename of the file.
extension FileDescriptor {
    private static let maxAttributeBytes = 256

    /// Returns an extended attribute; nil if it is missing, longer than 256 bytes, or not supported by the file system.
    ///
    /// - Parameter name: with its namespace: `user.origin`.
    package func attribute(_ name: String) -> String? {
        var bytes = [UInt8](repeating: 0, count: Self.maxAttributeBytes)
        let count = bytes.withUnsafeMutableBytes { fgetxattr(rawValue, name, $0.baseAddress, $0.count) }
        return count < 0 ? nil : String(decoding: bytes[..<count], as: UTF8.self)
    }

    /// Whether the file system has extended attributes for users.
    package var supportsAttributes: Bool { fgetxattr(rawValue, "user.any", nil, 0) >= 0 || errno != EOPNOTSUPP }

    /// Sets an extended attribute.
    ///
    /// - Throws: EOPNOTSUPP if the file system has none.
    package func setAttribute(_ name: String, to value: String) throws(SystemCallError) {
        let bytes = Array(value.utf8)
        _ = try systemCall("fsetxattr", "descriptor \(rawValue)") {
            bytes.withUnsafeBytes { fsetxattr(rawValue, name, $0.baseAddress, $0.count, 0) }
        }
    }
}
