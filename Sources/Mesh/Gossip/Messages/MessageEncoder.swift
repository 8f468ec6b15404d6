import Hashing
import JSON
import WebSocket

/// Encodes messages for the wire.
package enum MessageEncoder {
    /// The bytes before and after a transaction's `data` in a TRANSACTION message.
    package static let transactionHead = Array(#"{"type":"TRANSACTION","data":"#.utf8)
    package static let transactionTail = UInt8(ascii: "}")
    /// The bytes before `data` when a reconciliation has shown that the peer lacks the transaction.
    package static let missedTransactionHead = Array(#"{"type":"TRANSACTION","missed":true,"data":"#.utf8)

    /// Appends `{"type":"SUCCESS","data":{"id":"…","info":"…"}}` to `output`.
    package static func appendSuccess(id: TransactionID, isDuplicate: Bool, to output: inout [UInt8]) {
        output.append(literal: #"{"type":"SUCCESS","data":{"id":""#)
        id.appendHexadecimal(to: &output)
        output.append(literal: isDuplicate ? #"","info":"already stored"}}"# : #"","info":"stored"}}"#)
    }

    /// Appends `{"type":"ERROR","data":{"code":"…","info":"…"}}` to `output`.
    package static func appendError(_ rejection: Rejection, to output: inout [UInt8]) {
        output += error(code: rejection.code, info: rejection.description)
    }

    /// Returns an ERROR message.
    package static func error(code: String, info: String) -> [UInt8] {
        encode(["type": "ERROR", "data": ["code": .string(code), "info": .string(info)]])
    }

    static func handshake(
        addresses: [NodeAddress],
        own: NodeAddress?,
        identity: NodeIdentity,
        pool: PoolSummary,
        details: NativeDetails = NativeDetails()
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(literal: #"{"type":"HANDSHAKE","data":"#)
        append(addresses.map(\.text) + [own?.text].compactMap { $0 }, to: &bytes)
        bytes.append(literal: #","node":{"id":"#)
        bytes.appendJSONString(identity.id)
        bytes.append(literal: #","address":"#)
        if let own { bytes.appendJSONString(own.text) } else { bytes.append(literal: "null") }
        bytes.append(literal: #","incarnation":""#)
        Hexadecimal.append(UInt128(identity.incarnation), to: &bytes)
        bytes.append(literal: #"","pool":"#)
        append(pool, to: &bytes)
        if let fingerprint = details.fingerprint {
            bytes.append(literal: #","peers":""#)
            Hexadecimal.append(UInt128(fingerprint), to: &bytes)
            bytes.append(literal: "\"")
        }
        if let tag = details.validationTag {
            bytes.append(literal: #","validates":""#)
            Hexadecimal.append(UInt128(tag), to: &bytes)
            bytes.append(literal: "\"")
        }
        if details.isIntroduced { bytes.append(literal: #","introduced":true"#) }
        if details.isUnanswered { bytes.append(literal: #","unanswered":true"#) }
        if !details.unproven.isEmpty {
            bytes.append(literal: #","unproven":"#)
            append(details.unproven, to: &bytes)
        }
        if !details.tunnels.isEmpty {
            bytes.append(literal: #","tunnels":"#)
            append(details.tunnels, to: &bytes)
        }
        if let neighbour = details.neighbour {
            bytes.append(literal: #","neighbour":"#)
            bytes.appendJSONString(neighbour.rawValue)
        }
        bytes.append(literal: #"},"features":["native/1"]}"#)
        return bytes
    }

    static func tunnels(opened: [String], closed: [String]) -> [UInt8] {
        encode(["type": "TUNNELS", "data": ["opened": strings(opened), "closed": strings(closed)]])
    }

    // MARK: Partial meshes

    static func graft(_ ids: [TransactionID]) -> [UInt8] {
        list("GRAFT", ids)
    }

    static let prune = encode(["type": "PRUNE", "data": []])

    static func walk(_ address: String, steps: Int) -> [UInt8] {
        encode(["type": "WALK", "data": ["address": .string(address), "steps": .number(JSONNumber(steps))]])
    }

    static func shuffle(_ addresses: [String], steps: Int) -> [UInt8] {
        encode(["type": "SHUFFLE", "data": ["addresses": strings(addresses), "steps": .number(JSONNumber(steps))]])
    }

    static func leave(instead: String?) -> [UInt8] {
        encode(["type": "LEAVE", "data": ["instead": instead.map(JSONValue.string) ?? .null]])
    }

    private static func strings(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    // MARK: Reconciliation

    static func digest(_ pool: PoolSummary) -> [UInt8] {
        var bytes = Array(#"{"type":"DIGEST","data":"#.utf8)
        append(pool, to: &bytes)
        bytes.append(literal: "}")
        return bytes
    }

    /// Encodes ``Message/stop``.
    static func stop(_ pool: PoolSummary) -> [UInt8] {
        var bytes = Array(#"{"type":"DIGEST","stop":true,"data":"#.utf8)
        append(pool, to: &bytes)
        bytes.append(literal: "}")
        return bytes
    }

    static func summaries(_ prefix: IDPrefix, _ children: [PoolSummary]) -> [UInt8] {
        var bytes = Array(#"{"type":"SUMMARIES","data":{"prefix":"\#(prefix.text)","ranges":["#.utf8)
        for (index, child) in children.enumerated() {
            if index > 0 { bytes.append(literal: ",") }
            append(child, to: &bytes)
        }
        bytes.append(literal: "]}}")
        return bytes
    }

    static func ids(_ prefix: IDPrefix, _ ids: [TransactionID]) -> [UInt8] {
        var bytes = Array(#"{"type":"IDS","data":{"prefix":"\#(prefix.text)","ids":"#.utf8)
        append(ids, to: &bytes)
        bytes.append(literal: "}}")
        return bytes
    }

    static func want(_ ids: [TransactionID]) -> [UInt8] {
        list("WANT", ids)
    }

    static func have(_ ids: [TransactionID]) -> [UInt8] {
        list("HAVE", ids)
    }

    private static func append(_ summary: PoolSummary, to output: inout [UInt8]) {
        output.append(literal: #"{"count":"#)
        output.append(contentsOf: String(summary.count).utf8)
        output.append(literal: #","fingerprint":""#)
        Hexadecimal.append(summary.fingerprint, to: &output)
        output.append(literal: #""}"#)
    }

    /// Encodes a message whose `data` is a list of identities.
    private static func list(_ type: String, _ ids: [TransactionID]) -> [UInt8] {
        var bytes = Array(#"{"type":"\#(type)","data":"#.utf8)
        append(ids, to: &bytes)
        bytes.append(literal: "}")
        return bytes
    }

    private static func append(_ ids: [TransactionID], to output: inout [UInt8]) {
        output.append(literal: "[")
        for (index, id) in ids.enumerated() {
            output.append(literal: index == 0 ? "\"" : ",\"")
            id.appendHexadecimal(to: &output)
            output.append(literal: "\"")
        }
        output.append(literal: "]")
    }

    private static func append(_ texts: [String], to output: inout [UInt8]) {
        output.append(literal: "[")
        for (index, text) in texts.enumerated() {
            if index > 0 { output.append(literal: ",") }
            output.appendJSONString(text)
        }
        output.append(literal: "]")
    }

    private static func encode(_ value: JSONValue) -> [UInt8] {
        var bytes: [UInt8] = []
        value.write(into: &bytes, .compact)
        return bytes
    }
}
