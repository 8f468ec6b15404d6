import JSON

/// The form of a member of a reply.
package indirect enum ReplyShape: Sendable {
    case anything
    case integer
    case list(ReplyShape)
    /// An object with any names.
    case object(ReplyShape)
    /// A list with one element of each shape.
    case tuple([ReplyShape])

    /// Throws unless a reply has the type that answers a request, these members, and no others.
    package static func check(_ reply: JSONValue, to request: String, has members: KeyValuePairs<String, ReplyShape>)
        throws(Mistake)
    {
        guard reply["type"]?.string == "\(request)_ok" else { throw .wrongType(of: reply, to: request) }
        guard let flaw = flaw(of: reply, members) else { return }
        let own = members.map { #", "\#($0.key)": \#($0.value.example)"# }.joined()
        let advice =
            "The body of the reply has to have the fields of the following example. "
            + "The only other field that is allowed is `msg_id`. Example: "
            + #"{"type": "\#(request)_ok", "in_reply_to": 1\#(own)}"#
        throw .wrongReply(reply, to: request, flaw: flaw, advice: advice)
    }

    private static func flaw(of reply: JSONValue, _ members: KeyValuePairs<String, ReplyShape>) -> String? {
        for (name, shape) in members {
            guard let value = reply[name] else { return "lacks the field `\(name)`" }
            if !shape.fits(value) { return "has \(name) in another form than \(shape.example)" }
        }
        if let id = reply["msg_id"], id.integer == nil { return "has a msg_id that is not a whole number" }
        let stranger = reply.object?.members.first { member in
            !["type", "in_reply_to", "msg_id"].contains(member.key) && !members.contains { $0.key == member.key }
        }
        return stranger.map { "has the unexpected field `\(Mistake.quote($0.key.utf8))`" }
    }

    private func fits(_ value: JSONValue) -> Bool {
        switch self {
        case .anything: true
        case .integer: value.integer != nil
        // Go writes an empty list as null, and Maelstrom accepts that.
        case .list(let element): value == .null || value.array?.allSatisfy(element.fits) == true
        case .object(let member): value.object?.members.allSatisfy { member.fits($0.value) } == true
        case .tuple(let shapes):
            value.array.map { $0.count == shapes.count && zip(shapes, $0).allSatisfy { $0.fits($1) } } == true
        }
    }

    private var example: String {
        switch self {
        case .anything: "VALUE"
        case .integer: "INTEGER"
        case .list(let element): "[\(element.example), …]"
        case .object(let member): "{KEY: \(member.example), …}"
        case .tuple(let shapes): "[\(shapes.map(\.example).joined(separator: ", "))]"
        }
    }
}
