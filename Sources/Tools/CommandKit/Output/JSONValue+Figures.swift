import Basics
import JSON

extension JSONValue {
    package static func count(_ number: Int) -> JSONValue { .number(JSONNumber(number)) }

    package static func decimal(_ number: Double) -> JSONValue { JSONNumber(number).map(JSONValue.number) ?? .null }

    package static func seconds(_ duration: Duration) -> JSONValue { .decimal(duration.seconds) }
}
