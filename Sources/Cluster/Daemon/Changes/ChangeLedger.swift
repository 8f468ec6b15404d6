/// Records for one node which edits have been applied to it, and which are still pending.
final class ChangeLedger {
    /// What the latest requested start has done about changes.
    struct Renewal {
        /// The keys, programs and files that it has brought up to date.
        var reasons: [String] = []
        /// The files of the template that the node has got, and those that it has not.
        var updated: [String] = []
        var outdated: [String] = []
        /// The inherited variables that it has taken from the node, or given a new value.
        var variables: [String] = []
    }

    /// The template's changes that a node gets when its processes have ended.
    struct Delivery {
        /// False to deliver only the files with placeholders.
        let isComplete: Bool
        /// The paths that differed while the node was still running.
        let expected: [String]
    }

    /// What has changed since the node's start, according to the latest comparison.
    var outOfDate: [String] = []
    var renewal = Renewal()
    var mapped = MappedFiles()
    var delivery: Delivery?
    /// The error from copying the template's files. It fails the node's next start, as the copy may be incomplete.
    var failure: String?

    /// Drops what was known of the node's earlier process.
    func launched() {
        outOfDate = []
        mapped.forgetProcesses()
    }
}
