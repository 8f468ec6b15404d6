/// What a database promises about concurrent transactions. Each level includes those before it.
package enum IsolationLevel: String, CaseIterable, Comparable, Sendable {
    case readUncommitted = "read-uncommitted"
    case readCommitted = "read-committed"
    case snapshotIsolation = "snapshot-isolation"
    case serializable
    case strictSerializable = "strict-serializable"

    package static func < (weaker: Self, stronger: Self) -> Bool { weaker.strength < stronger.strength }

    private var strength: Int {
        switch self {
        case .readUncommitted: 0
        case .readCommitted: 1
        case .snapshotIsolation: 2
        case .serializable: 3
        case .strictSerializable: 4
        }
    }
}
