import ClusterFiles
import CommandKit
import ControlAPI
import Hashing
import Posix

/// Marks a process as a test of a cluster, for as long as this object lives.
///
/// Verbs find a test's copy through a variable. A test that clears the environment of a script would lead them to the user's
/// own cluster instead, so they look for this mark on their ancestors. It is the name of an abstract socket.
final class TestMark {
    /// For how many copies of one cluster a process has marks. Further ones rely on those.
    private static let slots = 0..<4
    private static let maxAncestors = 32

    private var socket: FileDescriptor?

    init(on pid: Int32, of layout: Layout) throws(SystemCallError) {
        guard let process = try ProcessStat.read(pid: pid) else { return }
        for name in Self.names(on: process, of: Self.key(of: layout)) where socket == nil {
            socket = try StreamSocket.mark(abstractName: name)
        }
    }

    /// Throws if a test of the verb's cluster has started this process.
    static func refuseBelowTest(_ invocation: Invocation) throws(Failure) {
        // The verb itself reports what is wrong with its directory.
        guard let layout = try? invocation.layout(), layout.hasState else { return }
        let key = key(of: layout)
        var marks: [String] = []
        var pid = CurrentProcess.pid
        // An ancestor may have exited, or be hidden in /proc.
        while marks.count < maxAncestors * slots.count, let process = try? ProcessStat.read(pid: pid) {
            marks += names(on: process, of: key)
            pid = process.parent
        }
        guard try reporting(StreamSocket.isAnyMarked(abstractNames: marks)) else { return }
        throw Failure(
            .failed,
            "a test has started \(invocation.verb.name) without \(TemporaryRoot.clusterVariable), "
                + "so it would act on your own cluster in \(layout.directory)",
            advice: "Pass that variable on; if you mean your own cluster, name it with -C"
        )
    }

    private static func key(of layout: Layout) -> String { Base64.encode(SHA1.hash(Array(layout.directory.utf8))) }

    private static func names(on process: ProcessStat, of key: String) -> [String] {
        slots.map { "supervisor-tests-\(key)-\(process.pid)-\(process.startTicks)-\($0)" }
    }
}
