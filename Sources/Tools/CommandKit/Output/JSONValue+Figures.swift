import Basics
import JSON

extension JSONValue {
    package static func decimal(_ number: Double) -> JSONValue { JSONNumber(number).map(JSONValue.number) ?? .null }

    package static func seconds(_ duration: Duration) -> JSONValue { .decimal(duration.seconds) }
}
