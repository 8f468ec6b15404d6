import Basics
import JSON

/// ``Faults`` in the shape of their JSON. A name may still stand for several nodes, and the faults may contradict each
/// other; `Faults.init(_:nodes:)` resolves the names and checks the faults.
package struct FaultsDocument: Sendable {
    /// One direction of a link.
    package struct Link: Sendable {
        var from = ""
        var to = ""
        var impairment = LinkImpairment.none
    }

    var revision: Int?
    var partition: [[String]] = []
    var isPartitionSilent = false
    /// Lists of two nodes each.
    var down: [[String]] = []
    var silentlyDown: [[String]] = []
    var links: [Link] = []
    var seed: UInt64 = 0
    /// Only in an answer: what the replaced faults have affected.
    var contacts: [FaultContact] = []
}

extension FaultsDocument: APIDocument {
    package static var blank: Self { FaultsDocument() }

    /// The known fields, in the order in which the error for an unknown field lists them. ``Faults`` makes that check.
    static let fieldNames: [String] = {
        let ofAnswers = ["revision", "met"]
        return blank.declaredFields.map(\.name).filter { !ofAnswers.contains($0) } + ofAnswers
    }()

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.defaulted("revision", &revision, FieldFormat.largeCount.orNull, default: nil)
        fields.defaulted("partition", &partition, .textLists, default: [])
        fields.defaulted("partition_silent", &isPartitionSilent, .flag, default: false)
        fields.defaulted("down", &down, .pairsOfNames, default: [])
        fields.defaulted("down_silent", &silentlyDown, .pairsOfNames, default: [])
        fields.defaulted("links", &links, .objects(named: "FaultyLink"), default: [])
        fields.defaulted("seed", &seed, .seed, default: 0)
        // A client may send an answer back as its next request, so `met` is allowed, and ignored.
        if !fields.isReading {
            fields.optional("met", &contacts, .objects(named: "FaultContact"), default: [])
        }
    }
}

extension FaultsDocument.Link: APIDocument {
    package static var blank: Self { Self() }
    package static var unknownFields: UnknownFields { .checked }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("from", &from, .text)
        fields.required("to", &to, .text)
        impairment.declareFields(&fields)
    }
}

extension LinkImpairment: APIDocument {
    package static var blank: Self { .none }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.defaulted("delay_seconds", &delayMilliseconds, .delay, default: 0)
        fields.defaulted("loss", &loss, .probability, default: 0)
        fields.optional("retransmits", &retransmits, .flag, default: false)
        fields.optional("duplicate", &duplication, .probability, default: 0)
        fields.optional("reorder", &reordering, .probability, default: 0)
        fields.defaulted("bytes_per_second", &bytesPerSecond, .rateOrNull, default: nil)
        fields.defaulted("drop", &drops, .drops, default: [])
        // Without loss there is nothing to retransmit.
        if loss == 0 { retransmits = false }
    }
}

extension MessageDrop: APIDocument {
    package static var blank: Self { MessageDrop(type: "") }
    package static var unknownFields: UnknownFields { .checked }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("type", &type, .text)
        fields.defaulted("first", &limit, FieldFormat.count(in: Self.counts).orNull, default: nil)
    }
}

extension FieldFormat<[[String]]> {
    fileprivate static let pairsOfNames = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.pairs(name) },
        write: textLists.write,
        schema: { JSONSchema.list(["type": "array", "items": JSONSchema.text, "minItems": 2, "maxItems": 2]) }
    )
}

extension FieldFormat<UInt64> {
    fileprivate static let seed = FieldFormat(
        read: { reader, name throws(DocumentError) in UInt64(try reader.integer(name, in: 0...Int.max)) },
        write: { .integer($0) },
        schema: { JSONSchema.count }
    )
}

extension FieldFormat<Int> {
    private static let maxDelaySeconds = LinkImpairment.maxDelayMilliseconds / 1_000

    /// Milliseconds, written as seconds.
    fileprivate static let delay = FieldFormat(
        read: { reader, name throws(DocumentError) in
            let seconds = try reader.double(name, upTo: maxDelaySeconds)
            return Int((seconds * 1_000).rounded())
        },
        write: { milliseconds in .seconds(Double(milliseconds) / 1_000) },
        schema: { JSONSchema.number(upTo: maxDelaySeconds) }
    )
}

extension FieldFormat<Int?> {
    fileprivate static let rateOrNull = FieldFormat<Int>.count(in: LinkImpairment.rates).orNull
}

extension FieldFormat<Double> {
    fileprivate static let probability = FieldFormat(
        read: { reader, name throws(DocumentError) in try reader.double(name, upTo: 1) },
        write: { .optional(JSONNumber($0), JSONValue.number) },
        schema: { JSONSchema.number(upTo: 1) }
    )
}

extension FieldFormat<[MessageDrop]> {
    fileprivate static let drops = FieldFormat(
        read: { reader, name throws(DocumentError) in
            var drops: [MessageDrop] = []
            for entry in try reader.objects(name) {
                let drop = try MessageDrop(entry)
                let hasValidLength = (1...MessageDrop.maxTypeLength).contains(drop.type.utf8.count)
                let isRepeated = drops.contains { $0.type == drop.type }
                guard hasValidLength, !isRepeated else {
                    throw entry.bad("type", "1 to \(MessageDrop.maxTypeLength) bytes, each type once")
                }
                drops.append(drop)
            }
            return drops.sorted(on: \.type)
        },
        write: { .array($0.map(\.json)) },
        schema: { JSONSchema.list(MessageDrop.schema) }
    )
}

extension FieldReader {
    fileprivate func double(_ name: String, upTo maximum: Int) throws(DocumentError) -> Double {
        let number = try double(name)
        guard (0...Double(maximum)).contains(number) else { throw bad(name, "a number from 0 to \(maximum)") }
        return number
    }
}
