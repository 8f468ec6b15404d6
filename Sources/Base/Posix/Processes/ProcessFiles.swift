/// Lists the files that a process has mapped or has open for writing, from /proc. The lists are empty if the process
/// has exited, or if permission to inspect it is denied.
package struct ProcessFiles {
    package struct Mapping: Hashable {
        package let path: String
        package let isExecutable: Bool
        /// Whether the file has been deleted or replaced since it was mapped.
        package let isDeleted: Bool
    }

    private static let limitInBytes = 16 << 20
    private static let deletionMark = " (deleted)"

    /// The files that are mapped without write access.
    package private(set) var mapped: Set<Mapping> = []
    /// The files that are open or mapped for writing.
    package private(set) var written: Set<String> = []

    package init(of pid: Int32) {
        let folder = "/proc/\(ProcessStat.livingThread(of: pid))"
        let table = (try? File.read("\(folder)/maps", limitInBytes: Self.limitInBytes)) ?? []
        for line in table.split(separator: UInt8(ascii: "\n")) { read(mapping: line) }
        for number in (try? Directory.list("\(folder)/fd")) ?? [] {
            // The link's own permissions show how the file was opened.
            let link = "\(folder)/fd/\(number)"
            guard let path = try? Directory.linkTarget(link), path.hasPrefix("/"),
                let mode = try? FileInfo(at: link).mode, mode & 0o200 != 0
            else { continue }
            written.insert(path)
        }
    }

    /// Reads a line of proc_pid_maps(5), whose second column is like `r-xp`, and whose last is the path.
    private mutating func read(mapping line: ArraySlice<UInt8>) {
        guard let slash = line.firstIndex(of: UInt8(ascii: "/")) else { return }
        let access = line.drop { $0 != UInt8(ascii: " ") }.dropFirst().prefix(4)
        var path = String(decoding: line[slash...], as: UTF8.self)
        let isDeleted = path.hasSuffix(Self.deletionMark)
        if isDeleted { path.removeLast(Self.deletionMark.count) }
        if !access.contains(UInt8(ascii: "w")) {
            mapped.insert(Mapping(path: path, isExecutable: access.contains(UInt8(ascii: "x")), isDeleted: isDeleted))
        } else if access.contains(UInt8(ascii: "s")) {
            written.insert(path)
        }
    }
}
