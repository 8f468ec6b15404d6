/// Records for each node which changes it lacks, and which it has got. Nodes are named by their numbers.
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

    struct Entry {
        /// What has changed since the node's start, according to the latest comparison.
        var outOfDate: [String] = []
        var renewal = Renewal()
        var mapped = MappedFiles()
        var delivery: Delivery?
        /// Why the delivery has failed. The node must not start with half of it.
        var failure: String?
    }

    private var entries: [Int: Entry] = [:]

    subscript(node: Int) -> Entry {
        get { entries[node] ?? Entry() }
        set { entries[node] = newValue }
    }

    /// Drops what was known of a node's earlier process.
    func launched(_ node: Int) {
        entries[node]?.outOfDate = []
        entries[node]?.mapped.forgetProcesses()
    }

    func forget(_ node: Int) { entries[node] = nil }
}
