import JSON
import Supervision

/// A part of a ``Sentence``: some text, or a node.
///
/// A process that does not know the labels of the nodes sends a sentence as a list of parts. The receiver can then put
/// the labels in without searching the text.
package enum SentencePart: Codable, Hashable, Sendable {
    case text(String)
    case node(NodeName)

    package init(_ fields: FieldReader) throws(DocumentError) {
        self = fields.has("node") ? .node(try fields.node("node")) : .text(try fields.string("text"))
    }

    package var json: JSONValue {
        switch self {
        case .text(let text): ["text": .string(text)]
        case .node(let name): ["node": .node(name)]
        }
    }

    package static var schema: JSONValue {
        JSONSchema.object([
            DeclaredField("text", isRequired: false, schema: JSONSchema.text),
            DeclaredField("node", isRequired: false, schema: JSONSchema.text),
        ])
    }

    func text(with labels: NodeLabels) -> String {
        switch self {
        case .text(let text): text
        case .node(let name): labels.label(of: name)
        }
    }
}
