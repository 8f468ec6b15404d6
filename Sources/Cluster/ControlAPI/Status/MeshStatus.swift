import Supervision

/// The state of the mesh.
package struct MeshStatus: Equatable, Sendable {
    /// Whether all ready nodes that can be linked are, or in a partial mesh, whether they are connected through each
    /// other. True for a single ready node, and false while a member is in ``crashLoops``.
    package var isFormed: Bool
    /// Whether the mesh is formed, the pools of all ready nodes are equal, and no removed node is handing over its pool.
    /// Nil if a ready node does not report its pool.
    package var isConverged: Bool?
    package var links: Int
    package var linksExpected: Int
    /// The number of peers that each node of a partial mesh aims for; nil in a full mesh.
    package var degree: Int?
    /// The number of expected links that are cut by faults.
    package var linksCut: Int
    /// The faults that the user has set.
    package var faults: Faults
    /// Whether the user's own programs connect all nodes with fewer links than a full mesh has.
    package var isSparse: Bool
    /// The hook that is running now.
    package var hook: String?
    /// The number of nodes that cannot start until the user mends a node or a hook of an earlier role.
    package var blocked = 0
    /// The number of ready nodes that are not linked with the largest part of the mesh, and need not be.
    package var idle = 0
    /// The number of ready nodes that are clients of the mesh, and so no part of it.
    package var clients = 0
    /// Whether a client has only just got ready, and may yet turn out to be a member.
    package var isUndecided = false
    /// The links that an exit or a fault has ended, if a formed mesh has been split since then.
    package var lostLinks: [NodePair] = []
    /// The nodes that crash again after each start, although they get ready.
    package var crashLoops: [NodeName: CrashLoop] = [:]

    package init(
        isFormed: Bool,
        isConverged: Bool?,
        links: Int,
        linksExpected: Int,
        degree: Int? = nil,
        linksCut: Int = 0,
        faults: Faults = Faults(),
        isSparse: Bool = false,
        hook: String? = nil
    ) {
        self.isSparse = isSparse
        self.hook = hook
        self.isFormed = isFormed
        self.isConverged = isConverged
        self.links = links
        self.linksExpected = linksExpected
        self.degree = degree
        self.linksCut = linksCut
        self.faults = faults
    }

    /// Whether all expected links exist, except those cut by faults.
    package var isAsFormedAsCanBe: Bool { links + linksCut >= linksExpected && !isUndecided }
}

extension MeshStatus: APIDocument {
    package static var blank: Self { MeshStatus(isFormed: false, isConverged: nil, links: 0, linksExpected: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        declareState(&fields)
        declareLinks(&fields)
        fields.required("faults", &faults, .faults)
        declareDetails(&fields)
    }

    // ``MeshProgress`` has the following three groups of fields too, in another order.

    mutating func declareState(_ fields: inout FieldCoder) {
        fields.required("formed", &isFormed, .flag)
        fields.nullable("converged", &isConverged, .flag)
    }

    mutating func declareLinks(_ fields: inout FieldCoder) {
        fields.required("links", &links, .count)
        fields.required("links_expected", &linksExpected, .count)
        fields.required("links_cut", &linksCut, .count)
    }

    mutating func declareDetails(_ fields: inout FieldCoder) {
        fields.optional("degree", &degree, .count)
        fields.optional("sparse", &isSparse, .flag, default: false)
        fields.optional("idle", &idle, .count, default: 0)
        fields.optional("clients", &clients, .count, default: 0)
        fields.optional("undecided", &isUndecided, .flag, default: false)
        fields.optional("lost_links", &lostLinks, .nodePairs, default: [])
        fields.optional("blocked", &blocked, .count, default: 0)
        fields.optional("hook", &hook, .text)
        fields.optional("crash_loops", &crashLoops, .crashLoops, default: [:])
    }
}

extension FieldFormat<[NodePair]> {
    /// An array such as `[["node-1", "node-2"]]`.
    fileprivate static let nodePairs: Self = Self(
        read: { reader, name throws(DocumentError) in
            let lists = try FieldFormat<[[NodeName]]>.nodeLists.read(reader, name)
            guard lists.allSatisfy({ $0.count == 2 }) else { throw reader.bad(name, "pairs of nodes") }
            return lists.map { NodePair($0[0], $0[1]) }
        },
        write: { pairs in FieldFormat<[[NodeName]]>.nodeLists.write(pairs.map { [$0.first, $0.second] }) },
        schema: FieldFormat<[[NodeName]]>.nodeLists.schema
    )
}
