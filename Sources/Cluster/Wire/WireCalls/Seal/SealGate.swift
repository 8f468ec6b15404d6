import Basics
import ClusterFiles
import Posix

/// Decides which sockets and which other processes the processes in a ``Seal`` may reach, and records what the seal refuses.
final class SealGate {
    enum Verdict: Equatable {
        /// A process of the cluster has the socket.
        case inside
        /// The test has it, the user has allowed it, or names are looked up there.
        case open
        /// Nobody has a socket there.
        case vacant
        /// The user's own cluster has it. In the copy, that address belongs to a node which does not listen just now.
        case ofOriginal
        case refused(SealRefusal.Kind, target: String, owner: String?)

        var isRefused: Bool { if case .refused = self { true } else { false } }
    }

    private static let maxRecorded = 32
    /// Where the C library asks for hosts and users, and where it sends the system's log.
    private static let systemSockets = [
        "/run/nscd", "/run/systemd/resolve", "/run/systemd/userdb", "/run/systemd/machine", "/run/avahi-daemon",
        "/run/samba/winbindd", "/var/lib/sss/pipes", "/run/systemd/journal", "/dev/log",
    ]

    private static let ownStart = (try? ProcessStat.read(pid: CurrentProcess.pid))?.startTicks ?? 0

    let seal: Seal
    private var owners: SocketOwners
    private var recorded: [String: SealRefusal.Kind] = [:]

    init(_ seal: Seal) {
        self.seal = seal
        owners = SocketOwners(tester: seal.tester)
    }

    /// Judges an address that belongs to no node.
    func verdict(on address: SocketAddress, _ transport: IPProtocol) -> Verdict {
        let isOpen = address.port == NameService.port || seal.openings.has(address)
        guard address.isOfThisMachine else {
            return isOpen ? .open : .refused(.remoteServer, target: "\(address)", owner: nil)
        }
        // Docker forwards ports, and answers questions for names, without a socket at that address.
        guard let inode = try? TCPSocket.inode(serving: address, transport) else { return isOpen ? .open : .vacant }
        return verdict(on: owners.owner(of: inode), isOpen: isOpen, .localServer, "localhost:\(address.port ?? 0)")
    }

    /// - Parameter name: a canonical path, or an abstract name with its `@`.
    func verdict(onUnixSocket name: String) -> Verdict {
        // The directory of a real cluster may also hold the socket of a server that the user has started by hand.
        let own = seal.original == nil ? Layout(directory: seal.cluster).stateFolder : seal.cluster
        if name.isWithin(seal.folder) || name.isWithin(own) { return .inside }
        let isAbstract = name.hasPrefix("@")
        guard isAbstract || NamedUnixSocket.exists(at: name) else { return .vacant }
        if seal.openings.has(unixSocket: name) || Self.systemSockets.contains(where: name.isWithin) { return .open }
        if let owner = owners.owner(ofUnixSocket: name) { return verdict(on: owner, isOpen: false, .unixSocket, name) }
        // No listed socket has this path. The file may be stale, or belong to a server in another network namespace.
        return isAbstract ? .vacant : .refused(.unixSocket, target: name, owner: nil)
    }

    private func verdict(on owner: SocketOwners.Owner, isOpen: Bool, _ kind: SealRefusal.Kind, _ target: String)
        -> Verdict
    {
        if owner == .cluster(seal.cluster) { return .inside }
        if isOpen { return .open }
        return switch owner {
        case .test: .open
        case .cluster(let directory):
            directory == seal.original
                ? .ofOriginal : .refused(kind, target: target, owner: "the cluster in \(directory)")
        case .program(let name): .refused(kind, target: target, owner: name)
        }
    }

    /// Describes a process that must not get signals; nil for any other.
    ///
    /// A server that detaches itself may leave no sign of its cluster. So a process counts as an outsider only if it
    /// belongs to another cluster, or is older than the one that answers the calls.
    ///
    /// - Parameter pid: -1 for all processes.
    func outsider(_ pid: Int32) -> String? {
        if pid == -1 { return "all processes" }
        guard let process = try? ProcessStat.read(pid: pid) else { return nil }
        let name = ReadableText.harmless(process.command)
        switch owners.owner(ofProcess: pid) {
        case .cluster(let directory):
            return directory == seal.cluster ? nil : "\(name), which belongs to the running cluster in \(directory)"
        case .test: return nil
        case .program, nil:
            return process.startTicks < Self.ownStart
                ? "\(name), which runs outside the \(seal.original == nil ? "" : "temporary ")cluster" : nil
        }
    }

    // MARK: Recording

    func record(_ verdict: Verdict, of actor: String) {
        guard case .refused(let kind, let target, let owner) = verdict else { return }
        record(SealRefusal(kind, target, by: actor, owner: owner))
    }

    /// Records a call on files that the barrier is going to refuse.
    func notice(_ call: InterceptedCall, of actor: String) {
        let write: (path: String, kind: SealRefusal.Kind)
        // A call whose arguments cannot be read is going to fail.
        switch try? call.fileEffect() {
        case .open(let path, _, let mayCreate, _): write = (path, mayCreate ? .newFile : .change)
        case .makeFolder(let path): write = (path, .newFolder)
        case .rename(let path), .unlink(let path): write = (path, .removal)
        default: return
        }
        noticeWrite(to: write.path, write.kind, of: actor)
    }

    func noticeWrite(to path: String, _ kind: SealRefusal.Kind, of actor: String) {
        // A path such as /dev/stdout or /proc/self/fd/1 means something else in this process.
        guard !["/proc", "/sys", "/dev"].contains(where: path.isWithin) else { return }
        if let refusal = seal.refusal(ofWriteTo: path, kind, by: actor) { record(refusal) }
    }

    /// A program that dials a whole public network must not crowd out its refused writes, so each kind has its own limit.
    private func record(_ refusal: SealRefusal) {
        guard recorded[refusal.target] == nil, recorded.values.count(where: { $0 == refusal.kind }) < Self.maxRecorded
        else { return }
        // On a full disk, the next attempt of the program tries this again.
        if (try? seal.record(refusal)) != nil { recorded[refusal.target] = refusal.kind }
    }
}
