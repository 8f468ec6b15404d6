import Basics
import ClusterConfig

/// The reason why one transaction came before another.
struct Dependency: Equatable, Sendable {
    /// In the order in which an explanation prefers them.
    enum Kind: Comparable, Sendable {
        /// The later transaction appended behind the earlier one.
        case writeWrite
        /// The later one read what the earlier one appended.
        case writeRead
        /// The earlier one had ended before the later one began.
        case realTime
        /// Like ``readWrite``, but both appended to that list. Under snapshot isolation, they cannot have overlapped.
        case conflict
        /// The earlier one read a list without the later one's value. Adya calls this an anti-dependency.
        case readWrite

        /// The weakest level that respects the dependency.
        var level: IsolationLevel {
            switch self {
            case .writeWrite: .readUncommitted
            case .writeRead: .readCommitted
            case .conflict, .readWrite: .snapshotIsolation
            case .realTime: .strictSerializable
            }
        }

        var abbreviation: String {
            switch self {
            case .writeWrite: "ww"
            case .writeRead: "wr"
            case .conflict, .readWrite: "rw"
            case .realTime: "rt"
            }
        }
    }

    let from: Int
    let to: Int
    let kind: Kind
    /// The steps of the earlier and the later transaction that show the order; none for real time.
    var steps: [TransactionStep] = []
    /// The places of these steps in their transactions.
    var places: [Int] = []
    /// How many of the values in these steps nobody has read.
    var unreadValues = 0

    var key: String? { steps.first?.key }

    /// Returns the reason as a sentence, given the names of both transactions.
    func sentence(_ earlier: String, _ later: String) -> String {
        let list = steps.first?.listName ?? ""
        let values = steps.compactMap(\.value)
        if unreadValues == 2 {
            return "nobody has read \(values[0]) or \(values[1]) in \(list), and each order leads to a cycle; "
                + "suppose that \(earlier) came before \(later)"
        }
        let reason =
            switch kind {
            case .writeWrite where unreadValues == 1:
                "a read showed \(list) with \(earlier)'s \(values[0]) but without \(later)'s \(values[1])"
            case .writeWrite: "\(list) got \(earlier)'s \(values[0]) before \(later)'s \(values[1])"
            case .writeRead: "\(later) read \(list) with \(values[0])"
            case .conflict, .readWrite: "\(earlier) read \(list) without \(values[0])"
            case .realTime: "\(earlier) had ended before \(later) began"
            }
        return "\(reason), so \(earlier) came before \(later)"
    }
}

extension ListOrders {
    /// Returns the reasons why one committed transaction came before another, the plainest first. Each list gives at most
    /// one of a kind.
    func dependencies(from earlier: Int, to later: Int, at level: IsolationLevel) -> [Dependency] {
        let (first, second) = (calls[earlier], calls[later])
        var found: [Dependency] = []
        if first.isAcknowledged, first.ended < second.began {
            found.append(Dependency(from: earlier, to: later, kind: .realTime))
        }
        var kinds: [String: Set<Dependency.Kind>] = [:]
        let isAssumed = assumedPairs.contains([earlier, later])
        for (one, step) in first.steps.enumerated() {
            guard let list = list(step.key) else { continue }
            func place(of value: String) -> Int { list.place(of: value) ?? .max }
            let isChanged = first.steps.contains { !$0.isRead && $0.key == step.key }
            for (two, other) in second.steps.enumerated() where other.key == step.key {
                let kind: Dependency.Kind
                switch (step.value, other.value) {
                case (let value?, let next?)
                where place(of: value) < place(of: next) || isAssumed && place(of: next) == .max: kind = .writeWrite
                case (let value?, nil) where second.isAcknowledged && place(of: value) < second.lists[two].count:
                    kind = .writeRead
                case (nil, let next?) where first.isAcknowledged && place(of: next) >= first.lists[one].count:
                    kind = isChanged ? .conflict : .readWrite
                default: continue
                }
                if kinds[step.key]?.contains(kind) == true { continue }
                kinds[step.key, default: []].insert(kind)
                let unread = [step, other].compactMap(\.value).count { place(of: $0) == .max }
                found.append(
                    Dependency(
                        from: earlier,
                        to: later,
                        kind: kind,
                        steps: [step, other],
                        places: [one, two],
                        unreadValues: unread
                    )
                )
            }
        }
        return found.filter { $0.kind.level <= level }.sorted(on: \.kind)
    }
}
