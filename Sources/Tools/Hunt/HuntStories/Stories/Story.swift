import Basics
import Supervision

/// What happens to a cluster in one life: the requests of clients, and the faults.
package struct Story: Hashable, Sendable {
    package var nodes: Int
    /// How often a life plays the steps. The program's random timers can spoil one race, but rarely several in a row.
    package var rounds = 1
    /// If set, all nodes begin with the old version. This is the text of `--from`, or empty if hunt.yaml has the command.
    package var oldCommand: String?
    /// Both lists stay sorted by time. Each change sorts again, so a loop should edit a local array and assign it once.
    package var requests: [ClientRequest] { didSet { requests = requests.sorted(on: \.at) } }
    package var faults: [Fault] { didSet { faults = faults.sorted(on: \.at) } }

    package init(nodes: Int, requests: [ClientRequest] = [], faults: [Fault] = []) {
        self.nodes = nodes
        self.requests = requests.sorted(on: \.at)
        self.faults = faults.sorted(on: \.at)
    }

    package var startsOld: Bool { oldCommand != nil }
    package var mixesVersions: Bool { faults.contains(where: \.kind.changesVersion) }
    /// The keys of the requests, and that of the first write.
    package var keys: [String] {
        let ofTransactions = requests.flatMap { $0.transactions?.accesses ?? [] }.map(\.key)
        return Set(requests.map(\.key) + (ofTransactions + [1]).map(ClientRequest.key)).sorted()
    }
    package var hasTransactions: Bool { requests.contains { $0.transactions != nil } }
    /// Whether a step names a node by its traffic.
    package var ranksTraffic: Bool {
        let titles: [Title] = requests.map(\.node) + faults.flatMap(\.titles) + faults.compactMap(\.trigger?.from)
        return titles.contains(.busiest) || titles.contains(.quietest)
    }
    package var stepCount: Int { requests.count + faults.count }
    package var writeCount: Int { requests.reduce(0) { $0 + ($1.value == nil ? 0 : $1.count) } }
    /// The number of writes in its bursts, besides those at once.
    package var volume: Int { requests.reduce(0) { $0 + ($1.isBurst && !$1.isAtOnce ? $1.count : 0) } }

    /// When the last request is made or the last fault ends, if no fault has to wait for its message.
    package var end: Milliseconds { (requests.map(\.at) + faults.map { $0.at + $0.length }).max() ?? 0 }

    /// The steps of all rounds.
    package var unrolled: Story {
        var round = self
        round.rounds = 1
        return repeatElement(round, count: rounds - 1).reduce(round) { $0.followed(by: $1, within: timeToRecover) }
    }

    /// The time at which each round begins.
    package var roundStarts: [Milliseconds] {
        (0..<rounds).map { $0 * (end + 1 + Self.pause(afterWriteWithin: timeToRecover)) }
    }

    /// Returns whether the remaining rounds are pointless once this request of ``unrolled`` has failed. If the cluster has
    /// not recovered between two rounds, each further burst would only wait for its timeout.
    package func endsIfUnacknowledged(_ request: ClientRequest) -> Bool {
        volume > 0 && roundStarts.contains(request.at - end - 1)
    }

    /// How long the next round waits for a leader. A node that has missed a burst needs longer to catch up.
    private var timeToRecover: Milliseconds { max(volume > 0 ? 20_000 : 2_000, 2 * end) }

    /// Returns the time in which a write between two stories reaches all nodes.
    private static func pause(afterWriteWithin timeout: Milliseconds) -> Milliseconds { timeout / 20 }

    /// Returns this story, and then another, once the cluster has a leader again. The other's writes get new values.
    ///
    /// - Parameter timeout: how long to wait for the leader.
    package func followed(by other: Story, within timeout: Milliseconds) -> Story {
        if stepCount == 0 { return other }
        let offset = highestValue + 1
        let write = ClientRequest(at: end + 1, value: "v\(offset)", seeking: .init(wantsNew: false, timeout: timeout))
        let later = other.retimed { $0 + write.at + Self.pause(afterWriteWithin: timeout) }
        let renamed = later.requests.map { request in
            var request = request
            if let number = request.number { request.value = "v\(offset + number)" }
            if case .value(let from) = request.expectation, let number = Int(from.dropFirst()) {
                request.expectation = .value("v\(offset + number)")
            }
            return request
        }
        return changed {
            $0.requests += [write] + renamed
            $0.faults += later.faults
        }
    }

    /// Returns the story with other times for the requests, and for both ends of the faults.
    package func retimed(_ time: (Milliseconds) -> Milliseconds) -> Story {
        var (requests, faults) = (requests, faults)
        for index in requests.indices { requests[index].at = time(requests[index].at) }
        for (index, fault) in faults.enumerated() {
            (faults[index].at, faults[index].length) = (time(fault.at), time(fault.at + fault.length) - time(fault.at))
        }
        return changed { ($0.requests, $0.faults) = (requests, faults) }
    }

    package func changed(_ change: (inout Story) -> Void) -> Story {
        var story = self
        change(&story)
        return story
    }

    package var highestValue: Int { requests.compactMap(\.number).max() ?? 0 }
}

/// Stories count in whole milliseconds, so that their text holds them exactly.
package typealias Milliseconds = Int

package struct ClientRequest: Hashable, Sendable {
    /// The maximum size of a burst with `at once`.
    package static let maxAtOnce = 100

    /// The value that a compare-and-set expects.
    package enum Expectation: Hashable, Sendable {
        /// The latest that any client has written or read. Unlike a fixed value, it still fits when steps are left out.
        case latest
        case value(String)
    }

    /// Sends an awaited write again and again, until a node acknowledges it. So the story goes on exactly when the program
    /// has a leader.
    package struct LeaderSearch: Hashable, Sendable {
        /// Whether the present leader is left out.
        package var wantsNew: Bool
        package var timeout: Milliseconds

        package init(wantsNew: Bool, timeout: Milliseconds) {
            self.wantsNew = wantsNew
            self.timeout = timeout
        }
    }

    package var at: Milliseconds
    /// The number of writes if this is a burst, which many clients make together. Each write gets a value of its own.
    package var count = 1
    /// Whether the writes of a burst are all sent together, and none is made up for. A node that is cut off then has a
    /// backlog, where the clients of another burst would turn away from it.
    package var isAtOnce = false
    /// The time over which a burst spreads its requests; 0 to send them as fast as the program answers. For a read, the
    /// time for which clients repeat it.
    package var spread: Milliseconds = 0
    /// Nil unless the burst consists of transactions instead of writes.
    package var transactions: TransactionShape?
    /// What is written; nil for a read.
    package var value: String?
    /// Nil unless the write is a compare-and-set.
    package var expectation: Expectation?
    package var key: String
    /// Who is asked first. A write that is refused goes to the other nodes.
    package var node: Title
    /// Whether the story's time stands still until the answer. An order of steps repeats where milliseconds do not.
    package var isAwaited: Bool
    /// Nil for a request that is sent only once.
    package var leaderSearch: LeaderSearch?

    package init(at: Milliseconds, value: String?, key: String = Self.key(1), node: Title, isAwaited: Bool = false) {
        self.at = at
        self.value = value
        self.key = key
        self.node = node
        self.isAwaited = isAwaited
    }

    /// Returns a write that waits for a leader.
    package init(at: Milliseconds, value: String, seeking search: LeaderSearch) {
        self.init(at: at, value: value, node: search.wantsNew ? .follower(1) : .leader, isAwaited: true)
        leaderSearch = search
    }

    /// Returns a burst of at least two writes.
    package init(at: Milliseconds, burstOf count: Int, node: Title, isAwaited: Bool) {
        self.init(at: at, value: OwnWrite.burst.value(0), node: node, isAwaited: isAwaited)
        self.count = max(2, count)
    }

    package init(at: Milliseconds, running count: Int, _ shape: TransactionShape, node: Title) {
        self.init(at: at, burstOf: count, node: node, isAwaited: false)
        self.count = count
        transactions = shape
    }

    package var isBurst: Bool { count > 1 || transactions != nil }
    package var isRepeatedRead: Bool { value == nil && spread > 0 }
    /// Whether this is a burst during which the story goes on.
    package var isBackgroundLoad: Bool { isBurst && !isAwaited && !isAtOnce }

    /// The number in the value; nil for a read or a burst.
    var number: Int? { isBurst ? nil : value.flatMap { Int($0.dropFirst()) } }

    package static func key(_ number: Int) -> String { "k\(number)" }
}

/// A message that the wire holds, so that a fault can begin before it arrives. A held call on a file has its node at both
/// ends, and the file as its name.
package struct HeldMessage: Equatable, Sendable {
    package var from: NodeName
    package var to: NodeName
    /// Its type, or else its size and first bytes.
    package var name: String
    /// The new name, if a rename is held.
    package var newFile: String?

    package init(from: NodeName, to: NodeName, name: String) {
        self.from = from
        self.to = to
        self.name = name
    }
}
