import CLinux
import Glibc

/// Tells how others have written a file that this descriptor only reads. The answers are false if the kernel does not tell.
extension FileDescriptor {
    /// Whether any process has the file open for writing.
    package var hasWriters: Bool { linux_has_writers(rawValue) != 0 }

    /// Returns whether a part of the range was never written.
    package func hasHole(in range: Range<Int>) -> Bool { range.contains(linux_next_hole(rawValue, range.lowerBound)) }
}
