import ControlAPI
import Supervision

/// What a reporting node has said about its pool, and the way to give it a ``ControlAPI/MeshOrder``.
final class MeshMember {
    /// The latest report. It outlasts the process, because it may describe the file that the process leaves.
    private(set) var pool: PoolReport?
    private(set) var details = PoolDetails()
    /// Nil while the node has no link, and if it takes no orders.
    private var link: NodeLink?
    /// For each peer that is ahead, how many transactions it had when the two linked. Its present count would not do: while
    /// clients write, some peer is always a little ahead.
    private var goals: [String: Int] = [:]
    /// The handovers that the node has not answered, by path.
    private var answers: [String: (_ failure: String?) -> Void] = [:]

    var takesOrders: Bool { link != nil }
    var catchingUpTo: Int? { goals.values.max() }
    var isUpToDateAndWell: Bool { goals.isEmpty && details.problems.isEmpty }

    /// Returns the pool in the node's file, if the file still has the size that the node has reported last.
    func pool(inFileOf bytes: Int) -> PoolReport? { details.fileBytes == bytes ? pool : nil }

    // MARK: Orders

    func send(_ order: MeshOrder) { link?.send(.mesh(order)) }

    func takeOver(_ order: HandoverOrder, answer: @escaping (_ failure: String?) -> Void) {
        answers[order.path] = answer
        send(.takeOver(order))
    }

    // MARK: Reports

    /// - Parameter link: the new link, if the node takes orders on it.
    func linkChanged(to link: NodeLink?) {
        self.link = link
        goals = [:]
        for answer in exchange(&answers, with: [:]).values { answer("it has exited, or lost its link to the daemon") }
    }

    func reported(_ pool: PoolReport, _ details: PoolDetails) {
        self.pool = pool
        self.details = details
        if !goals.isEmpty { goals = goals.filter { $0.value > pool.transactions } }
    }

    func peerJoined(_ name: String, with other: PoolReport?) {
        if let pool, let other, other.transactions > pool.transactions { goals[name] = other.transactions }
    }

    func peerLeft(_ name: String) { goals[name] = nil }

    func tookOver(_ path: String, failure: String?) { answers.removeValue(forKey: path)?(failure) }
}
