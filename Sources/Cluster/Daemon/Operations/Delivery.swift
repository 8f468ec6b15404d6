import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// Submits the transactions of one request to a node. If a built-in node exits or cannot store them, submits the rest to
/// another node, or to the same node after its restart.
///
/// That is safe because a built-in node stores a transaction once, however often it gets it. We cannot know this of other
/// programs, so they get one attempt.
package final class Delivery {
    private static let maxAttempts = 5
    /// How long a request may wait for nodes that are being restarted.
    private static let restartTimeout: Duration = .seconds(5)

    private let nodes: NodeRegistry
    private let waiters: Waiters
    private let mesh: MeshTracker
    /// The nodes that the request has named; nil if it leaves the choice to the daemon.
    private let named: [Node]?
    private let done: ([Result<Receipt, APIError>]) -> Void
    private let endOfWaiting: Instant
    /// The latest result of each transaction; nil before its first attempt.
    private var results: [Result<Receipt, APIError>?]
    /// The transactions for the next attempt, with their indices in ``results``.
    private var pending: [(index: Int, submission: Submission)] = []
    private var attempts = 0
    /// The numbers of the nodes that could not write to their disks.
    private var unable: Set<NodeName> = []

    /// - Parameter recipients: the nodes that the request has named, or why there are none.
    package init(
        _ bodies: [[UInt8]],
        to recipients: Result<[Node]?, APIError>,
        _ parts: SharedParts,
        done: @escaping ([Result<Receipt, APIError>]) -> Void
    ) {
        nodes = parts.nodes
        waiters = parts.waiters
        mesh = parts.mesh
        named = try? recipients.get()
        self.done = done
        endOfWaiting = parts.loop.now + Self.restartTimeout
        results = Array(repeating: nil, count: bodies.count)
        for (index, body) in bodies.enumerated() {
            do throws(APIError) {
                let submission = try Submission(body)
                _ = try recipients.get()
                pending.append((index, submission))
            } catch {
                results[index] = .failure(error)
            }
        }
    }

    /// - Parameter waitingForRestart: whether to wait if no node is ready, but a built-in one is about to be.
    package func begin(waitingForRestart: Bool) {
        if pending.isEmpty { return finish() }
        do {
            submitPending(to: try recipient())
        } catch {
            guard waitingForRestart, candidates.contains(where: isRestarting) else {
                for (index, _) in pending where results[index] == nil { results[index] = .failure(error) }
                return finish()
            }
            let isOver = { [self] in (try? recipient()) != nil || !candidates.contains(where: isRestarting) }
            waiters.once(isOver, orAfter: endOfWaiting - waiters.loop.now) { [self] in begin(waitingForRestart: false) }
        }
    }

    private func finish() { done(results.compactMap(\.self)) }

    // MARK: One attempt

    private func submitPending(to node: Node) {
        attempts += 1
        let mayRetry = attempts < Self.maxAttempts && node.settings.traits.comesWithSupervisor
        let submitted = exchange(&pending, with: [])
        var unanswered = submitted.count
        for transaction in submitted {
            let answer: NodeDriver.Answer = { [self] result in
                record(result, at: transaction.index)
                if case .failure(let error) = result, error.code == .notStored {
                    if !error.mayBeStored { unable.insert(node.name) }
                    if mayRetry { pending.append(transaction) }
                }
                unanswered -= 1
                guard unanswered == 0 else { return }
                pending.sort { $0.index < $1.index }
                begin(waitingForRestart: true)
            }
            do {
                try node.driver.submit(transaction.submission, answer: answer)
            } catch {
                answer(.failure(error))
            }
        }
    }

    private func record(_ result: Result<Receipt, APIError>, at index: Int) {
        guard case .failure(let earlier) = results[index], earlier.mayBeStored else { return results[index] = result }
        // A later refusal does not show that the first node has not stored the transaction. And if another node has it
        // already, it probably comes from this request, so it is not reported as a duplicate.
        if case .success(let receipt) = result {
            results[index] = .success(Receipt(id: receipt.id, node: receipt.node))
        }
    }

    // MARK: Choosing a node

    private var candidates: [Node] {
        let all = named ?? nodes.all.filter { !mesh.current.isClient($0.name) }
        if attempts == 0 { return all }
        return all.filter { $0.settings.traits.comesWithSupervisor && !unable.contains($0.name) }
    }

    private func isRestarting(_ node: Node) -> Bool {
        guard node.settings.traits.comesWithSupervisor, node.isWanted, node.state != .paused, node.state != .failed
        else { return false }
        return waiters.loop.now < endOfWaiting && node.lifecycle.nextRestart ?? .origin < endOfWaiting
    }

    /// Returns a ready node: preferably one that tells what it has stored.
    private func recipient() throws(APIError) -> Node {
        let candidates = candidates
        let ready = candidates.filter { $0.state == .ready && $0.driver.intake != .later }
        guard named != nil else {
            let storing = ready.first { $0.driver.intake == .stores }
            guard let node = storing ?? ready.first(where: { $0.driver.intake == .receives }) else {
                throw .noReadyNode
            }
            return node
        }
        guard let node = ready.first ?? candidates.first else { throw .noReadyNode }
        if node.wanted.isJob {
            throw APIError(.conflict, "\(node.wanted.mention) is a job; submit to another node")
        }
        if mesh.current.isClient(node.name) {
            throw APIError(
                .conflict,
                "\(node: node.name) is a client of the mesh, because it has not sent a HANDSHAKE to a built-in node. "
                    + "Send the transaction to a member of the mesh"
            )
        }
        guard node.driver.intake != .never else {
            throw APIError(
                .conflict,
                "\(node: node.name) is private, which means that it accepts no incoming connections. "
                    + "Send the transaction to another node"
            )
        }
        guard !ready.isEmpty else { throw node.notReady }
        return node
    }
}

extension Node {
    /// The error for a request that needs this node to be ready.
    package var notReady: APIError {
        // The link of a node ends a moment before its state changes.
        let problem = state == .ready ? "has lost its link to the daemon" : state.predicate
        return APIError(.unavailable, "\(node: name) \(problem)")
    }
}

extension APIError {
    package static let noReadyNode = APIError(.unavailable, "no node is ready; check them with: supervisor status")
}
