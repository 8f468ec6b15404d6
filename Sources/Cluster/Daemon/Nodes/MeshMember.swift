import ControlAPI
import Supervision

/// The connection over which a node reports.
protocol MemberLink {
    var takesMeshOrders: Bool { get }
    var questions: PoolQuestions? { get }
    func send(_ message: SupervisorMessage)
}

/// What a reporting node has said about its pool, and the way to give it a ``ControlAPI/MeshOrder``.
package final class MeshMember {
    package private(set) var pool: PoolReport?
    private(set) var problems: [String] = []
    /// How many transactions the node's process has refused as invalid.
    var rejectedCount = 0
    private var link: (any MemberLink)?
    /// How many transactions the node will have once it has caught up; nil if it is not catching up.
    package private(set) var catchingUpTo: Int?
    /// The handovers that the node has not answered, by path.
    private var answers: [String: (_ failure: String?) -> Void] = [:]

    var takesOrders: Bool { link?.takesMeshOrders == true }
    var isUpToDateAndWell: Bool { catchingUpTo == nil && problems.isEmpty }
    /// Nil unless the node has a link, and its program answers questions about its pool.
    package var questions: PoolQuestions? { link?.questions }

    // MARK: Orders

    func send(_ order: MeshOrder) {
        if takesOrders { link?.send(.mesh(order)) }
    }

    func takeOver(_ path: String, answer: @escaping (_ failure: String?) -> Void) {
        answers[path] = answer
        send(.takeOver(path: path))
    }

    // MARK: Reports

    func linkChanged(to link: (any MemberLink)?) {
        self.link = link
        catchingUpTo = nil
        rejectedCount = 0
        for answer in exchange(&answers, with: [:]).values { answer("it has exited, or lost its link to the daemon") }
    }

    func reported(_ pool: PoolReport, problems: [String], catchingUpTo: Int?) {
        self.pool = pool
        self.problems = problems
        self.catchingUpTo = catchingUpTo
    }

    func tookOver(_ path: String, failure: String?) { answers.removeValue(forKey: path)?(failure) }
}
