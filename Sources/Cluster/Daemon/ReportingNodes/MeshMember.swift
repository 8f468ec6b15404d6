import ControlAPI
import Supervision

/// What a reporting node has said about its pool, and the way to give it a ``ControlAPI/MeshOrder``.
final class MeshMember {
    private(set) var pool: PoolReport?
    private(set) var problems: [String] = []
    private var link: NodeLink?
    /// For each peer that is ahead, how many transactions it had when the two linked. Its present count would not do: while
    /// clients write, some peer is always a little ahead.
    private var goals: [String: Int] = [:]
    /// The handovers that the node has not answered, by path.
    private var answers: [String: (_ failure: String?) -> Void] = [:]

    var takesOrders: Bool { link?.takesMeshOrders == true }
    var isLinkedWithoutOrders: Bool { link?.takesMeshOrders == false }
    var catchingUpTo: Int? { goals.values.max() }
    var isUpToDateAndWell: Bool { goals.isEmpty && problems.isEmpty }

    // MARK: Orders

    func send(_ order: MeshOrder) {
        if takesOrders { link?.send(.mesh(order)) }
    }

    func takeOver(_ path: String, answer: @escaping (_ failure: String?) -> Void) {
        answers[path] = answer
        send(.takeOver(path: path))
    }

    // MARK: Reports

    func linkChanged(to link: NodeLink?) {
        self.link = link
        goals = [:]
        for answer in exchange(&answers, with: [:]).values { answer("it has exited, or lost its link to the daemon") }
    }

    func reported(_ pool: PoolReport, problems: [String]) {
        self.pool = pool
        self.problems = problems
        if !goals.isEmpty { goals = goals.filter { $0.value > pool.transactions } }
    }

    func peerJoined(_ name: String, with other: PoolReport?) {
        if let pool, let other, other.transactions > pool.transactions { goals[name] = other.transactions }
    }

    func peerLeft(_ name: String) { goals[name] = nil }

    func tookOver(_ path: String, failure: String?) { answers.removeValue(forKey: path)?(failure) }
}
