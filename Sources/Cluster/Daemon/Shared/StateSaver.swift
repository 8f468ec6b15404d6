import ClusterFiles
import EventLoop
import Posix

/// Saves the cluster's state soon after each change.
///
/// Saving waits for the disk, and no crashed node could be restarted meanwhile, so changes are gathered first. A daemon
/// killed in between loses nothing: processes carry a marker (``ProcessMarker``), and folders are recorded with
/// ``saveNow()`` before they are created.
package final class StateSaver {
    private static let delay: Duration = .milliseconds(50)
    /// The pause before retrying a failed write: the disk may be full.
    private static let pause: Duration = .seconds(1)

    private let loop: EventLoop
    private let record: () -> ClusterRecord
    private let write: (ClusterRecord) throws(SystemCallError) -> Void
    private let report: (String) -> Void
    private lazy var timer = DeadlineTimer(loop) { [weak self] in self?.saveOrRetry() }
    /// The state on the disk; nil if unknown.
    private var saved: ClusterRecord?
    /// Whether the last write failed; a series of failures is reported only once.
    private var hasFailed = false
    /// Whether ``changed()`` has any effect.
    var followsChanges = true

    /// - Parameters:
    ///   - record: returns the current state.
    ///   - report: called once for a series of failures.
    init(
        loop: EventLoop,
        record: @escaping () -> ClusterRecord,
        write: @escaping (ClusterRecord) throws(SystemCallError) -> Void,
        report: @escaping (String) -> Void
    ) {
        self.write = write
        self.loop = loop
        self.record = record
        self.report = report
    }

    /// Sets the state that is on the disk already, so that it is not written again unchanged.
    func assumeSaved(_ record: ClusterRecord) {
        saved = record
    }

    /// Saves the state even if it seems unchanged, because its file may have been deleted or replaced.
    package func restore() {
        saved = nil
        saveOrRetry()
    }

    func changed() {
        if followsChanges { scheduleSave() }
    }

    private func scheduleSave() {
        if !timer.isSet { timer.set(after: Self.delay) }
    }

    /// Saves pending changes now. If that fails, it retries later.
    package func saveChanges() {
        if timer.isSet { saveOrRetry() }
    }

    private func saveOrRetry() {
        cancel()
        do throws(SystemCallError) {
            try save()
        } catch {
            if !hasFailed { report("cannot write the cluster's state, retrying every second: \(error)") }
            hasFailed = true
            timer.set(after: Self.pause)
        }
    }

    /// Saves the current state and waits for the disk. If that fails, it also retries later.
    func saveNow() throws(SystemCallError) {
        cancel()
        do {
            try save()
        } catch {
            scheduleSave()
            throw error
        }
    }

    /// Cancels the scheduled save.
    func cancel() { timer.cancel() }

    private func save() throws(SystemCallError) {
        let present = record()
        guard present != saved else { return }
        // A failed write may still have replaced the file, so its contents are unknown.
        saved = nil
        try write(present)
        saved = present
        hasFailed = false
    }
}
