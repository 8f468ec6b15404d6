import CLinux
import Glibc

/// Reports changes of files and folders, through inotify(7).
///
/// A user has only so many instances and watches (`fs.inotify.max_user_instances`, `max_user_watches`), and editors often
/// take them all. Paths that get no watch are compared at intervals instead.
package final class FileNotifications {
    private static let interval = timespec(tv_sec: 0, tv_nsec: 200_000_000)

    /// An epoll instance, so that callers have one descriptor for the notifications and the timer.
    private let descriptor: FileDescriptor
    private var notifications: FileDescriptor?
    private var timer: FileDescriptor?
    private var paths: [Int32: String] = [:]
    /// The paths without a watch, each as it was last seen.
    private var compared: [String: (kinds: UInt32, info: FileInfo?)] = [:]
    private let buffer: UnsafeMutableRawBufferPointer

    /// Watches nothing yet.
    package init() throws(SystemCallError) {
        let poller = try systemCall("epoll_create1", "files") { epoll_create1(Int32(EPOLL_CLOEXEC)) }
        descriptor = FileDescriptor(owning: poller)
        let number = inotify_init1(Int32(IN_CLOEXEC) | Int32(IN_NONBLOCK))
        notifications = number < 0 ? nil : FileDescriptor(owning: number)
        buffer = .allocate(byteCount: 64 << 10, alignment: MemoryLayout<inotify_event>.alignment)
        if number >= 0 { try include(number) }
    }

    deinit {
        buffer.deallocate()
    }

    /// The descriptor to poll: readable when it is time for ``changes(where:)``.
    package var rawValue: Int32 { descriptor.rawValue }

    /// Watches a folder for new names. Does nothing if the folder does not exist.
    package func addFolder(_ path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_CREATE) | UInt32(IN_MOVED_TO))
    }

    /// Watches a folder for files that are written and closed, for new modes, and for names that come or go. Does nothing
    /// if it does not exist.
    ///
    /// Without a watch the folder is reported at every interval, since writing a file does not change its folder.
    package func addSaves(in path: String) throws(SystemCallError) {
        try add(
            path,
            UInt32(IN_CLOSE_WRITE | IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MOVED_TO | IN_MOVED_FROM | IN_MOVE_SELF)
        )
    }

    /// Watches a folder for deleted names, and for being moved itself.
    package func addDeletions(in path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_DELETE) | UInt32(IN_MOVE_SELF))
    }

    /// Watches a folder for ``closedFiles()``, or one of its files. The kernel merges equal events that follow each other,
    /// so a file's closes can be counted only if its own events stand between those of its folder.
    package func addCloses(at path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_CLOSE_WRITE) | UInt32(IN_EXCL_UNLINK))
    }

    /// Watches a file for writes. Does nothing if the file does not exist.
    package func addFile(_ path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_MODIFY))
    }

    /// Watches a file for the next write only.
    package func addFileOnce(_ path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_MODIFY) | UInt32(IN_ONESHOT))
    }

    /// Watches a file until it is next written, moved or deleted. The deletion of an open file only changes its attributes.
    package func addFileAndNameOnce(_ path: String) throws(SystemCallError) {
        try add(path, UInt32(IN_MODIFY) | UInt32(IN_ATTRIB) | UInt32(IN_MOVE_SELF) | UInt32(IN_ONESHOT))
    }

    /// Watching a path twice has no further effect.
    private func add(_ path: String, _ kinds: UInt32) throws(SystemCallError) {
        guard compared[path] == nil else { return }
        guard let watch = notifications?.rawValue else { return try compare(path, kinds) }
        do {
            let number = try systemCall("inotify_add_watch", path) { inotify_add_watch(watch, path.systemPath, kinds) }
            paths[number] = path
        } catch let error where error.code == ENOENT {
            return
        } catch let error where error.code == ENOSPC {
            try compare(path, kinds)
        }
    }

    /// Returns the watched paths that have changed since the last call; all of them if the kernel has dropped events.
    ///
    /// - Parameter isRelevant: returns whether to report changes of a file with this name in a watched folder.
    package func changes(where isRelevant: (String) -> Bool = { _ in true }) throws(SystemCallError) -> Set<String> {
        var changed = try differences()
        try readEvents { event, name in
            if event.mask & UInt32(IN_Q_OVERFLOW) != 0 { changed.formUnion(paths.values) }
            if let path = paths[event.wd], name.isEmpty || isRelevant(name) { changed.insert(path) }
        }
        return changed
    }

    /// Returns a path for each time that a writer has closed a file since the last call, as far as the kernel has told.
    package func closedFiles() throws(SystemCallError) -> [String] {
        var closed: [String] = []
        try readEvents { event, name in
            if let folder = paths[event.wd], !name.isEmpty { closed.append("\(folder)/\(name)") }
        }
        return closed
    }

    private func readEvents(_ take: (inotify_event, _ name: String) -> Void) throws(SystemCallError) {
        while case .bytes(let count) = try notifications?.read(into: buffer) {
            var position = 0
            while position < count {
                let event = buffer.loadUnaligned(fromByteOffset: position, as: inotify_event.self)
                let start = position + MemoryLayout<inotify_event>.size
                position = start + Int(event.len)
                let name = String(decoding: buffer[start..<position].prefix { $0 != 0 }, as: UTF8.self)
                take(event, name)
                if event.mask & UInt32(IN_IGNORED) != 0 { paths[event.wd] = nil }
            }
        }
    }

    // MARK: Without a watch

    private func compare(_ path: String, _ kinds: UInt32) throws(SystemCallError) {
        compared[path] = (kinds, try FileInfo.ifExists(at: path, followingLinks: true))
        guard timer == nil else { return }
        let flags = Int32(TFD_CLOEXEC) | Int32(TFD_NONBLOCK)
        let number = try systemCall("timerfd_create", path) { timerfd_create(CLOCK_MONOTONIC, flags) }
        timer = FileDescriptor(owning: number)
        var times = itimerspec(it_interval: Self.interval, it_value: Self.interval)
        _ = try systemCall("timerfd_settime", path) { timerfd_settime(number, 0, &times, nil) }
        try include(number)
    }

    private func differences() throws(SystemCallError) -> Set<String> {
        _ = try timer?.read(into: buffer)
        var changed: Set<String> = []
        for (path, last) in compared {
            // A path that cannot be read counts as gone.
            let info = try? FileInfo(at: path, followingLinks: true)
            guard info != last.info || last.kinds & UInt32(IN_CLOSE_WRITE) != 0 else { continue }
            changed.insert(path)
            compared[path] = info == nil || last.kinds & UInt32(IN_ONESHOT) != 0 ? nil : (last.kinds, info)
        }
        return changed
    }

    private func include(_ number: Int32) throws(SystemCallError) {
        var event = epoll_event(events: EPOLLIN.rawValue, data: epoll_data_t())
        _ = try systemCall("epoll_ctl", "files") { epoll_ctl(rawValue, EPOLL_CTL_ADD, number, &event) }
    }
}
