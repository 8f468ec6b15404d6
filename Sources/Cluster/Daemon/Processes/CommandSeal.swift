import ClusterFiles
import Posix
import WireCalls

/// The seal around one run of a job or a hook in the user's own cluster. A seed may point at a database that is not a
/// node of the cluster, such as that of another checkout.
struct CommandSeal {
    /// Why this machine cannot enforce all of the seal; nil if it can.
    let obstacle: String?
    /// The seal for the command's sockets; nil if its calls cannot be intercepted.
    let ofSockets: Seal?
    private let seal: Seal
    private let barrier: WriteBarrier?

    /// - Parameters:
    ///   - name: differs between the commands that run at the same time.
    ///   - canIntercept: whether this machine is already known to let the daemon intercept calls.
    init(named name: String, in node: Node, among nodes: [Node], canIntercept: Bool) throws(SystemCallError) {
        (seal, barrier) = try Seal.make(
            aroundCommand: name,
            opening: node.configuration.plan.allowedOutside,
            and: nodes.map(\.folderPath),
            in: node.services.layout
        )
        do {
            if !canIntercept { try InterceptionTest().finish() }
            ofSockets = seal
            obstacle = barrier == nil ? "this system offers neither mount namespaces nor Landlock" : nil
        } catch {
            ofSockets = nil
            obstacle = "\(error)"
        }
    }

    func close(around request: inout SpawnRequest) { seal.close(around: &request, with: barrier) }

    /// Deletes the seal's folder, and returns the most important refusal.
    ///
    /// - Parameter output: the command's last lines. Only they tell of a write that the kernel has refused.
    func finish(after output: [String], in node: Node) -> RefusedAttempt? {
        let printed = RefusedWrite(in: output, of: node.name.text, workingIn: node.workingPath, behind: seal)
        let refusals = seal.refusals()
        DaemonLog.noting { try Tree.deleteAny(seal.folder) }
        if let server = refusals.first(where: { [.localServer, .unixSocket].contains($0.kind) }) {
            return attempt(server, isAtLocalServer: true)
        }
        guard let printed, printed.isCertain else { return refusals.first.map { attempt($0) } }
        return printed.refusal.map { attempt($0) }
            ?? RefusedAttempt(text: "tried to write a file", isAtLocalServer: false, entry: nil)
    }

    private func attempt(_ refusal: SealRefusal, isAtLocalServer: Bool = false) -> RefusedAttempt {
        RefusedAttempt(text: refusal.attempt, isAtLocalServer: isAtLocalServer, entry: seal.entry(for: refusal.place))
    }
}
