import JSON
import Supervision

/// The body of `POST /v1/nodes`: start existing nodes, and create new ones.
package struct AddNodes: Equatable, Sendable {
    package enum Amount: Equatable, Sendable {
        /// This many new nodes, with the lowest free numbers.
        case more(Int)
        /// Enough new nodes for this total; existing ones are started.
        case upTo(Int)
        /// The same, with the total from cluster.yaml.
        case configured
        /// No new nodes, unless `nodes` in cluster.yaml has grown. Stopped nodes stay stopped.
        case present
    }

    package static let maxCount = NodeName.maxNumber

    package var amount: Amount
    /// The role of the nodes that ``Amount/more(_:)`` adds. Nil means the only role with several nodes.
    package var role: String?
    package var isPublic: Bool
    /// The variables of the user's shell; nil for those that the cluster has.
    package var environment: [String: String]?
    /// The roles that `up` starts, together with all roles that they come after. None means the whole cluster.
    package var roles: [String] = []

    package init(_ amount: Amount, role: String? = nil, isPublic: Bool = true, environment: [String: String]? = nil) {
        self.role = role
        self.environment = environment
        self.amount = amount
        self.isPublic = isPublic
    }
}

extension AddNodes: APIDocument {
    package static var blank: Self { AddNodes(.more(1)) }
    package static var unknownFields: UnknownFields { .checked }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        declareAmount(&fields)
        fields.optional("role", &role, .text)
        fields.optional("roles", &roles, .texts, default: [])
        fields.defaulted("public", &isPublic, .flag, default: true)
        fields.optional("environment", &environment, .environment)
    }

    /// Declares `count` and `up_to`, of which a request has at most one.
    private mutating func declareAmount(_ fields: inout FieldCoder) {
        if fields.has("up_to"), let other = ["count", "role"].first(where: fields.has) {
            fields.refuse(.senseless(path: "up_to", problem: "cannot be combined with \(other)"))
        }
        if fields.has("roles"), !fields.has("up_to") {
            fields.refuse(.senseless(path: "roles", problem: "needs up_to"))
        }
        var count: Int?
        var total: Amount?
        if case .more(let newNodes) = amount {
            count = newNodes
        } else {
            total = amount
        }
        fields.optional("count", &count, .nodeCount)
        fields.optional("up_to", &total, .total)
        amount = total ?? .more(count ?? 1)
    }
}

extension FieldFormat<Int> {
    fileprivate static let nodeCount = count(in: 1...AddNodes.maxCount)
        .described(as: JSONSchema.integer(in: 1...AddNodes.maxCount))
}

extension FieldFormat<AddNodes.Amount> {
    /// A number of nodes, `configured` or `present`.
    fileprivate static let total = FieldFormat(
        read: { reader, name throws(DocumentError) in
            switch reader.json(name)?.string {
            case "configured": .configured
            case "present": .present
            default: .upTo(try FieldFormat<Int>.nodeCount.read(reader, name))
            }
        },
        write: { amount in
            switch amount {
            case .upTo(let total): .integer(total)
            case .configured: "configured"
            case .present: "present"
            case .more: preconditionFailure("a number of new nodes is not a total")
            }
        },
        schema: { ["anyOf": [FieldFormat<Int>.nodeCount.schema(), JSONSchema.words(["configured", "present"])]] }
    )
}
