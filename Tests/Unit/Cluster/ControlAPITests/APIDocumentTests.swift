import JSON
import Testing

@testable import ControlAPI

private enum Size: String, CaseIterable {
    case small, large
}

/// A document with one field of each kind.
private struct Order: APIDocument, Equatable {
    var name = "tea"
    var table: Int?
    var size: Size?
    var isPaid = false
    var cups = 1
    var extras: [Extra] = []
    var wish: JSONValue?

    static var blank: Self { Order(name: "", cups: 0) }

    mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .text)
        fields.nullable("table", &table, .count)
        fields.optional("size", &size, .word())
        fields.optional("paid", &isPaid, .flag, default: false)
        fields.defaulted("cups", &cups, .count(in: 1...9), default: 1)
        fields.optional("extras", &extras, .objects(named: "Extra"), default: [])
        fields.verbatim("wish", &wish)
        fields.check(!name.isEmpty, "name", expected: "a drink")
    }
}

private struct Extra: APIDocument, Equatable {
    var name = ""
    var size: Size?

    static var blank: Self { Extra() }
    static var unknownFields: UnknownFields { .checked }

    mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .text)
        fields.optional("size", &size, .wordIfKnown(), default: nil)
    }
}

@Suite struct APIDocumentTests {
    @Test func nilAndDefaultsAreWrittenAsDeclared() {
        #expect(Order().json.text() == #"{"name":"tea","table":null,"cups":1}"#)
    }

    @Test func fieldsAreWrittenInTheirOrderAndReadBack() throws {
        let extras = [Extra(name: "milk", size: .small)]
        let order = Order(table: 4, size: .large, isPaid: true, cups: 2, extras: extras, wish: [1])
        let text =
            #"{"name":"tea","table":4,"size":"large","paid":true,"cups":2,"#
            + #""extras":[{"name":"milk","size":"small"}],"wish":[1]}"#
        #expect(order.json.text() == text)
        #expect(try Order(parsing: text.utf8) == order)
    }

    @Test(arguments: [
        #"{"name":"tea"}"#,
        #"{"name":"tea","table":null,"size":null,"paid":null,"cups":null,"extras":null}"#,
        #"{"name":"tea","added_later":1}"#,
    ])
    func missingFieldsGetTheirDefaults(_ text: String) throws {
        #expect(try Order(parsing: text.utf8) == Order())
    }

    @Test func aVerbatimFieldKeepsNull() throws {
        #expect(try Order(parsing: #"{"name":"tea","wish":null}"#.utf8).wish == .some(.null))
    }

    @Test(arguments: [
        (#"{}"#, "name: expected a string"),
        (#"{"name":""}"#, "name: expected a drink"),
        (#"{"name":"tea","size":"huge"}"#, "size: expected one of small, large"),
        (#"{"name":"tea","cups":10}"#, "cups: expected a whole number from 1 to 9"),
        (#"{"name":"tea","extras":[{"name":"milk"},{}]}"#, "extras[1].name: expected a string"),
        (#"{"name":"","cups":0,"paid":1}"#, "paid: expected true or false"),
    ])
    func theErrorNamesTheFirstInvalidField(_ text: String, _ message: String) {
        let error = #expect(throws: DocumentError.self) { try Order(parsing: text.utf8) }
        #expect(error?.description == message)
    }

    @Test func anUnknownWordCanBeReadAsNil() throws {
        #expect(try Extra(parsing: #"{"name":"milk","size":"huge"}"#.utf8) == Extra(name: "milk"))
    }

    @Test func aCheckedDocumentNotesOrRefusesAnUnknownField() throws {
        let bytes = #"{"name":"tea","extras":[{"name":"milk","hot":true}]}"#.utf8
        let ignored = IgnoredFields()
        _ = try Order(FieldReader(parsing: bytes, noting: ignored))
        #expect(ignored.names == ["extras[0].hot"])

        let error = #expect(throws: DocumentError.self) { try Order(FieldReader(parsing: bytes, isStrict: true)) }
        #expect(error?.description == "extras[0].hot: unknown member; expected name, size")
    }

    @Test(arguments: [#"{"kep":true}"#, #"{"keep":null}"#])
    func aRequestThatDeletesDataIsReadStrictly(_ text: String) {
        #expect(throws: DocumentError.self) { try DownRequest(parsing: text.utf8) }
    }

    @Test func theSchemaFollowsFromTheDeclarations() {
        let expected: JSONValue = [
            "type": "object",
            "properties": [
                "name": ["type": "string"],
                "table": ["type": ["integer", "null"]],
                "size": ["enum": ["small", "large"]],
                "paid": ["type": "boolean"],
                "cups": ["type": "integer", "minimum": 0],
                "extras": ["type": "array", "items": ["$ref": "#/components/schemas/Extra"]],
                "wish": ["type": "object"],
            ],
            "required": ["name", "table"],
        ]
        #expect(Order.schema == expected)
    }
}
