import JSON

/// A mistake that a node's message or error gives away, whichever rule it breaks.
package enum GossipMistake: Error, Equatable, Sendable {
    case objectNotEncoded
    case encodedTwice
    /// The program sends or expects this type in place of `HANDSHAKE`.
    case wrongCase(String)
    case sentBeforeOpen
    case notJSON(String)
    case noType
    case otherType(String)
    case noAddresses
    case duplicateAccepted

    /// Recognises the errors that WebSocket libraries throw for a wrong call of `send`.
    package init?(error: String) {
        let isObject = error.contains("ArrayBuffer, or Array") && error.contains("Received an instance of Object")
        if isObject || error.contains("data is a dict-like object") {
            self = .objectNotEncoded
        } else if error.contains("readyState 0 (CONNECTING)") || error.contains("Sent before connected") {
            self = .sentBeforeOpen
        } else {
            return nil
        }
    }

    /// Returns the addresses in a message that should be a HANDSHAKE.
    package static func addresses(inHandshake payload: UnsafeRawBufferPointer) throws(GossipMistake) -> [String] {
        let message: JSONValue
        do {
            message = try JSONValue(parsing: payload)
        } catch {
            // These are the texts that JavaScript and Python make of an object.
            let isObject = ["[object Object]", "{'"].contains { payload.starts(with: $0.utf8) }
            throw isObject ? .objectNotEncoded : .notJSON("\(error)")
        }
        if isEncoded(message) { throw .encodedTwice }
        guard let type = message["type"]?.string else { throw .noType }
        guard type == "HANDSHAKE" else { throw type.uppercased() == "HANDSHAKE" ? .wrongCase(type) : .otherType(type) }
        if isEncoded(message["data"]) { throw .encodedTwice }
        guard let addresses = message["data"]?.array?.map(\.string), !addresses.contains(nil) else {
            throw .noAddresses
        }
        return addresses.compactMap(\.self)
    }

    /// Whether the value is a string that holds a JSON object or array.
    private static func isEncoded(_ value: JSONValue?) -> Bool {
        guard let text = value?.string, text.first == "{" || text.first == "[" else { return false }
        return (try? JSONValue(parsing: text)) != nil
    }

    /// What is wrong, and what is right.
    var hint: String {
        switch self {
        case .objectNotEncoded:
            "The program sends an object without turning it into JSON. Send JSON.stringify(message) in JavaScript, "
                + "json.dumps(message) in Python."
        case .encodedTwice:
            "The JSON is encoded twice, so a string arrives in place of its contents. Encode the whole message once."
        case .wrongCase(let type): #"The program uses the type "\#(type)", not "HANDSHAKE". Write it in capitals."#
        case .sentBeforeOpen:
            "The program sends before the connection is open. Send the HANDSHAKE inside socket.on('open', …), and "
                + "other messages only on connections that have opened."
        case .notJSON(let error): "The message is not JSON: \(error). In JavaScript, send JSON.stringify(…)."
        case .noType: #"The message has no "type". It should be "HANDSHAKE"."#
        case .otherType(let type): #"The first message has the type "\#(type.prefix(40))", not "HANDSHAKE"."#
        case .noAddresses: #"The "data" of the HANDSHAKE is not a list of addresses."#
        case .duplicateAccepted:
            "The program treats a known transaction as new. It has to ignore a transaction that it already "
                + "has. Otherwise two nodes forward the transaction to each other for ever."
        }
    }

    /// Whether a line of source code shows the mistake. This finds those mistakes that leave no stack trace.
    package func shows(in line: some StringProtocol) -> Bool {
        switch self {
        case .wrongCase(let type): ["'", "\"", "`"].contains { line.contains($0 + type + $0) }
        case .encodedTwice: ["JSON.stringify(", "json.dumps("].contains { line.ranges(of: $0).count > 1 }
        case .objectNotEncoded, .sentBeforeOpen, .notJSON, .noType, .otherType, .noAddresses, .duplicateAccepted: false
        }
    }
}
