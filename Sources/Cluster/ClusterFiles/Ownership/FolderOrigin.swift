/// Where a folder comes from that has a node's name, but is no part of the cluster.
package enum FolderOrigin: Equatable, Sendable {
    /// `remove --keep` has left it.
    case kept
    /// It has an id that the state file lacks.
    case unrecorded
    case user

    package init(of folder: String) {
        let hasID = (try? FolderIdentity.read(in: folder)) != nil
        self = FolderIdentity.isKept(folder) ? .kept : hasID ? .unrecorded : .user
    }

    package var text: String {
        switch self {
        case .kept: "the folder belongs to a node that was removed with `remove --keep`"
        case .unrecorded: "it is a copy of a node's folder, or is left over from an earlier cluster"
        case .user: "not made by the supervisor"
        }
    }
}
