/// Records which changes a node lacks, and which it has got.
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
    /// Why the delivery has failed. The node must not start with half of it.
    var failure: String?

    /// Drops what was known of the node's earlier process.
    func launched() {
        outOfDate = []
        mapped.forgetProcesses()
    }
}
