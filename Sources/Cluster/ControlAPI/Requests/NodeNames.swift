/// The response to requests about several nodes: the names of the affected ones.
package struct NodeNames: Equatable, Sendable {
    package var names: [String]
    /// Paths with a node's name that were skipped because they are no part of the cluster.
    package var skipped: [String]
    /// The nodes that run again in folders that `remove --keep` has left.
    package var takenBack: [String]
    /// The nodes whose running processes an update replaces.
    package var restarted: [String]
    package var keptPools: [KeptPool]
    /// Sentences for the user: which jobs run and why, and which nodes wait for them.
    package var notes: [Sentence] = []
    /// The roles with `job: once` that are skipped.
    package var skippedJobs: [String] = []

    package init(
        _ names: [String],
        skipped: [String] = [],
        takenBack: [String] = [],
        restarted: [String] = [],
        keptPools: [KeptPool] = []
    ) {
        self.keptPools = keptPools
        self.restarted = restarted
        self.names = names
        self.skipped = skipped
        self.takenBack = takenBack
    }
}

extension NodeNames: APIDocument {
    package static var blank: Self { NodeNames([]) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("nodes", &names, .texts)
        fields.defaulted("skipped", &skipped, .texts, default: [])
        fields.optional("taken_back", &takenBack, .texts, default: [])
        fields.optional("notes", &notes, .sentences, default: [])
        fields.optional("labelled_notes", &notes.labelledTexts, .texts)
        fields.optional("skipped_jobs", &skippedJobs, .texts, default: [])
        fields.optional("restarted", &restarted, .texts, default: [])
        fields.optional("kept_pools", &keptPools, .objects(named: "KeptPool"), default: [])
    }
}

/// The response to a request that names a list of nodes.
package struct ListAnswer: Sendable {
    /// For each node of the list, why the request has failed; nil if it has succeeded.
    package let errors: [APIError?]
    package let keptPools: [KeptPool]

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let answers = try FieldReader(parsing: bytes).objects("nodes")
        keptPools = Array(try answers.map { answer throws(DocumentError) in try answer.keptPools() }.joined())
        errors = try answers.map { answer throws(DocumentError) in
            answer.has("error") ? try APIError(answer) : nil
        }
    }
}
