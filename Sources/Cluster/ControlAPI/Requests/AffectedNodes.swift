import Supervision

/// The response to requests about several nodes: the names of the affected ones.
package struct AffectedNodes: Equatable, Sendable {
    package var names: [NodeName]
    /// Paths with a node's name that were skipped because they are no part of the cluster.
    package var skipped: [String]
    /// The nodes that run again in folders that `remove --keep` has left.
    package var takenBack: [NodeName]
    /// The nodes whose running processes an update replaces.
    package var restarted: [NodeName]
    package var keptPools: [KeptPool]
    /// Sentences for the user: which jobs run and why, and which nodes wait for them.
    package var notes: [Sentence] = []
    /// The roles with `job: once` that are skipped.
    package var skippedJobs: [String] = []

    package init(
        _ names: [NodeName],
        skipped: [String] = [],
        takenBack: [NodeName] = [],
        restarted: [NodeName] = [],
        keptPools: [KeptPool] = []
    ) {
        self.keptPools = keptPools
        self.restarted = restarted
        self.names = names
        self.skipped = skipped
        self.takenBack = takenBack
    }
}

extension AffectedNodes: APIDocument {
    package static var blank: Self { AffectedNodes([]) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("nodes", &names, .nodes)
        fields.defaulted("skipped", &skipped, .texts, default: [])
        fields.optional("taken_back", &takenBack, .nodes, default: [])
        fields.optional("notes", &notes, .sentences, default: [])
        fields.optional("labelled_notes", &notes.labelledTexts, .texts)
        fields.optional("skipped_jobs", &skippedJobs, .texts, default: [])
        fields.optional("restarted", &restarted, .nodes, default: [])
        fields.optional("kept_pools", &keptPools, .objects(named: "KeptPool"), default: [])
    }
}

/// The response to a request that names a list of nodes.
package struct ListAnswer: Sendable {
    /// For each node of the list, why the request has failed; nil if it has succeeded.
    package let errors: [APIError?]
    package let keptPools: [KeptPool]

    /// - Parameter isList: false if the request has named a single node, which gets its answer without a list around it.
    package init(parsing bytes: [UInt8], isList: Bool) throws(DocumentError) {
        let document = try FieldReader(parsing: bytes)
        let answers = isList ? try document.objects("nodes") : [document]
        keptPools = Array(try answers.map { answer throws(DocumentError) in try answer.keptPools() }.joined())
        errors = try answers.map { answer throws(DocumentError) in
            answer.has("error") ? try APIError(answer) : nil
        }
    }
}
