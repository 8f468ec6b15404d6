import Basics
import CommandKit
import ControlAPI
import EventLoop
import HuntStories
import Posix
import Supervision

/// Sets and releases the traps that a ``RaceDirector`` asks for.
final class RacePlayer {
    /// What the race needs of the story's player.
    enum Request {
        case restart(node: NodeName)
        case finish
        case fail(Failure)
    }

    private var director: RaceDirector
    private let name: String
    private let cluster: HuntedCluster
    private let start: Instant
    private let ask: (Request) -> Void
    private var armed: Set<Int> = []
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in perform(director.timedOut(at: elapsed)) }
    private var elapsed: Duration { MonotonicClock.now() - start }

    /// - Parameters:
    ///   - name: begins the names of the traps.
    ///   - start: the beginning of the story.
    init(
        _ director: RaceDirector,
        named name: String,
        in cluster: HuntedCluster,
        since start: Instant,
        ask: @escaping (Request) -> Void
    ) {
        self.director = director
        self.name = name
        self.cluster = cluster
        self.start = start
        self.ask = ask
    }

    func begin() { perform(director.begin(at: elapsed)) }

    func restarted() { perform(director.restarted(at: elapsed)) }

    /// Returns what has happened, and the requests that release the remaining traps.
    func end() -> (record: RaceRecord, releases: [APICall]) {
        timer.cancel()
        return (director.end(at: elapsed), armed.sorted().map(release))
    }

    private func perform(_ actions: [RaceDirector.Action]) {
        timer.set(to: director.deadline.map { start + $0 } ?? .distantFuture)
        for action in actions {
            switch action {
            case .set(let trap): set(trap)
            case .release(let id):
                cluster.control.send(release(id)) { [ask] in if case .failure(let error) = $0 { ask(.fail(error)) } }
            case .restart(let node): ask(.restart(node: node))
            case .finish: ask(.finish)
            }
        }
    }

    private func release(_ id: Int) -> APICall {
        armed.remove(id)
        return APICall(.releaseTrap, on: "\(name)-\(id)")
    }

    private func set(_ trap: RaceDirector.Trap) {
        let call = APICall(.setTrap, on: "\(name)-\(trap.id)") {
            $0.holdsAll = true
            $0.nth = trap.nth
            $0.messageType = trap.type
            $0.sender = trap.from.text
            $0.receiver = trap.to.text
        }
        armed.insert(trap.id)
        cluster.control.sendAside(call) { [weak self] answer in
            // The request for a trap fails when the trap is released.
            guard let self, armed.contains(trap.id) else { return }
            do throws(Failure) {
                let bytes = try answer.get()
                let message = try ControlClient.read(HeldMessage(parsing: bytes))
                perform(director.sprang(trap.id, name: message.name, at: elapsed))
            } catch {
                ask(.fail(error))
            }
        }
    }
}
