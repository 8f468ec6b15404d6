/// Reads the idle processor time and the available memory from /proc and from the cgroups of this process.
package struct Machine {
    /// Returns the text of a file; nil if there is none.
    package typealias Reader = (String) -> String?

    /// With less idle time, a program may be slow only because it has to wait for a processor.
    private static let minIdleShare = 0.05

    /// The machine that this process runs on.
    package static var current: Machine? {
        Machine { path in
            (try? File.read(path, limitInBytes: 1 << 20)).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    private let read: Reader
    /// The limits of memory in this process's cgroups, each with the file that tells how much of it is used.
    private var memoryLimits: [(bytes: Int, usage: String)] = []

    /// Returns nil if a CPU quota or an affinity mask limits this process. /proc/stat would then show idle time that
    /// the process cannot use.
    package init?(reading read: @escaping Reader) {
        self.read = read
        let processors = lines(of: "/proc/stat").count { $0.hasPrefix("cpu") } - 1
        let mask = words(after: "Cpus_allowed:", in: "/proc/self/status").joined().compactMap(\.hexDigitValue)
        guard processors > 0, mask.map(\.nonzeroBitCount).reduce(0, +) >= processors else { return nil }
        for folder in cgroupFolders {
            if number(in: "\(folder)/cpu.max") ?? number(in: "\(folder)/cpu.cfs_quota_us") != nil { return nil }
            for (limit, usage) in [("max", "current"), ("limit_in_bytes", "usage_in_bytes")] {
                guard let bytes = number(in: "\(folder)/memory.\(limit)") else { continue }
                memoryLimits.append((bytes, "\(folder)/memory.\(usage)"))
            }
        }
    }

    /// Returns the clock ticks of all processors since the boot.
    package func ticks() -> (idle: Int, all: Int) {
        let ticks = words(after: "cpu ", in: "/proc/stat").prefix(8).compactMap { Int($0) }
        return (ticks.dropFirst(3).first ?? 0, ticks.reduce(0, +))
    }

    /// Returns a function that tells whether the processors have had next to no idle time since this call.
    package func watchProcessors() -> () -> Bool {
        { [before = ticks()] in wasBusy(since: before) }
    }

    func wasBusy(since before: (idle: Int, all: Int)) -> Bool {
        let now = ticks()
        return Double(now.idle - before.idle) < Self.minIdleShare * Double(now.all - before.all)
    }

    package func availableBytes() -> Int {
        let kilobytes = words(after: "MemAvailable:", in: "/proc/meminfo").first.flatMap { Int($0) } ?? 0
        return memoryLimits.map { $0.bytes - (number(in: $0.usage) ?? $0.bytes) }.reduce(kilobytes * 1_024, min)
    }

    /// The folders of this process's cgroups and of their ancestors, in both versions of the interface.
    private var cgroupFolders: [String] {
        lines(of: "/proc/self/cgroup").flatMap { line -> [String] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { return [] }
            let root: [Substring] = ["/sys/fs/cgroup"] + (fields[1].isEmpty ? [] : [fields[1]])
            let names = fields[2].split(separator: "/")
            return (0...names.count).map { (root + names.prefix($0)).joined(separator: "/") }
        }
    }

    /// Returns nil for `max` and for -1, with which a cgroup says that it has no limit.
    private func number(in path: String) -> Int? {
        words(after: "", in: path).first.flatMap { UInt($0) }.map { Int(clamping: $0) }
    }

    private func words(after label: String, in path: String) -> [Substring] {
        lines(of: path).first { $0.hasPrefix(label) }?.dropFirst(label.count).split(whereSeparator: \.isWhitespace)
            ?? []
    }

    private func lines(of path: String) -> [Substring] {
        read(path)?.utf8.split(separator: UInt8(ascii: "\n")).map(Substring.init) ?? []
    }
}
