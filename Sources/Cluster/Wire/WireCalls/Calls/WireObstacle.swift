import Glibc
import Posix

/// Why the connections of programs cannot be observed on this machine, and what to change.
package struct WireObstacle: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ error: any Error) {
        var failed = error as? SystemCallError
        if case .system(let inner) = error as? SpawnError { failed = inner }
        description =
            "\(failed.map(Self.advice) ?? "the helper process that relays the nodes' traffic cannot be started"). "
            + "The error was: \(error)"
    }

    private static func advice(_ error: SystemCallError) -> String {
        switch (error.call, error.code) {
        case ("seccomp", EBUSY):
            "another program already intercepts system calls. In WSL 2, the cause is networkingMode=mirrored, so set "
                + "networkingMode=nat in .wslconfig and run `wsl --shutdown`"
        case ("seccomp", ENOSYS), ("seccomp", EINVAL):
            "the kernel cannot intercept connections. That needs Linux 5.9 or later, and does not work under gVisor"
        case ("seccomp", _), ("prctl", _), ("close_range", _):
            "a sandbox forbids the system call \(error.call). "
                + "In Docker, start the container with --security-opt seccomp=unconfined"
        case ("pidfd_getfd", _):
            "a sandbox forbids the system call pidfd_getfd. In Docker, start the container with --cap-add SYS_PTRACE"
        case ("process_vm_readv", _):
            "the system forbids reading the memory of a child process; set kernel.yama.ptrace_scope to 0 or 1"
        default: "the helper process that relays the nodes' traffic cannot be started"
        }
    }
}
