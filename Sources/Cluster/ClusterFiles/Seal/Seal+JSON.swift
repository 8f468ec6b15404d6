import ControlAPI
import JSON
import Posix

/// The form in which a seal gets from the command that has made it to other processes.
extension Seal {
    package init(_ fields: FieldReader) throws(DocumentError) {
        var openings = Openings()
        openings.paths = try fields.strings("paths")
        openings.abstractSockets = try fields.strings("abstract")
        openings.addresses = try fields.lists("addresses").map {
            Openings.Address(
                host: $0.first.flatMap(SocketAddress.init(literalWithPort:)),
                port: $0.last.flatMap { UInt16($0) }
            )
        }
        var places: [String: WriteBarrier.Access] = [:]
        for words in try fields.lists("places") {
            guard words.count == 2 else { throw fields.bad("places", "pairs") }
            places[words[0]] = WriteBarrier.Access(word: words[1])
        }
        self.init(
            folder: try fields.string("folder"),
            cluster: try fields.string("cluster"),
            original: try fields.optional("original", fields.string),
            tester: try fields.optionalInteger("tester").flatMap(Int32.init(exactly:)),
            openings: openings,
            kind: try fields.optional("barrier", fields.string).flatMap(WriteBarrier.Kind.init),
            places: places
        )
    }

    package var json: JSONValue {
        let addresses = openings.addresses.map { [$0.host.map { "\($0)" } ?? "*", $0.port.map(String.init) ?? "*"] }
        return [
            "folder": .string(folder), "cluster": .string(cluster), "original": .optional(original, JSONValue.string),
            "tester": .optional(tester, JSONValue.integer), "barrier": .optional(kind?.rawValue, JSONValue.string),
            "places": .array(places.map { .strings([$0.key, $0.value.word]) }), "paths": .strings(openings.paths),
            "abstract": .strings(openings.abstractSockets), "addresses": .array(addresses.map(JSONValue.strings)),
        ]
    }
}

extension WriteBarrier.Access {
    fileprivate init(word: String) {
        self = [.readOnly, .writable, .overlaid].first { $0.word == word } ?? .replaced(by: word)
    }

    fileprivate var word: String {
        switch self {
        case .readOnly: "read-only"
        case .writable: "writable"
        case .overlaid: "overlaid"
        case .replaced(let folder): folder
        }
    }
}
