/// A way in which a right program can differ from the simplest store. The hunt finds the habits before the first fault,
/// and the checkers allow for them.
package enum Habit: String, CaseIterable, Sendable {
    /// Followers answer each read with an error.
    case readsAtLeaderOnly = "reads_at_leader_only"
    /// One read shows the values of all keys.
    case readsAllKeys = "reads_all_keys"
    /// A write takes the place of the value that its key had.
    case replacesValues = "replaces_values"
    /// A read shows a value several times although it is stored once, as in `{"v1": "v1"}`.
    case repeatsValues = "repeats_values"
    /// A read shows words that no client has written, such as the names of nodes.
    case showsOtherWords = "shows_other_words"
}
