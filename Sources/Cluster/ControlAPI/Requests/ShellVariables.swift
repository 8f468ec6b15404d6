/// The body of the requests that read cluster.yaml, apart from ``AddNodes``.
package struct ShellVariables: Equatable, Sendable {
    /// The variables of the user's shell; nil for those that the cluster has.
    package var environment: [String: String]?

    package init(environment: [String: String]?) {
        self.environment = environment
    }
}

extension ShellVariables: APIDocument {
    package static var blank: Self { ShellVariables(environment: nil) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        let format = FieldFormat.environment.orNull.described(as: FieldFormat.environment.schema())
        fields.defaulted("environment", &environment, format, default: nil)
    }
}

extension FieldFormat<[String: String]> {
    /// Variables that a process can be given.
    static let environment = FieldFormat(
        read: { reader, name throws(DocumentError) in
            let environment = try variables.read(reader, name)
            for (key, value) in environment where key.contains("=") || (key + value).utf8.contains(0) {
                throw reader.bad(name, "names without '=', and no NUL")
            }
            return environment
        },
        write: variables.write,
        schema: variables.schema
    )
}
