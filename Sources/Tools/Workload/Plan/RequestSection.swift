import ClusterConfig
import HuntModel
import Posix
import YAML

/// Parses and checks one request in hunt.yaml, such as `write` or one of the `commands`.
struct RequestSection {
    private static let forms = ["http", "line", "websocket", "command"]
    private static let keys: ConfigKeys = [
        ("http", "A method and a path, such as GET /kv/{key}."),
        ("line", "A line to send over TCP."),
        ("websocket", "A message to send over WebSocket."),
        ("command", "A client and its arguments."),
        ("body", "The body of the HTTP request."),
        ("headers", "Further headers of the HTTP request."),
        ("path", "The path of the WebSocket."),
        ("port", "A name from worker.ports, instead of the node's first port."),
        ("role", "The role whose nodes take the request; by default all for read, and otherwise that of write."),
        ("yes", "An expression that successful answers match. For an HTTP write, it may be a list of statuses."),
        ("no", "An expression, or statuses, for answers after which the request certainly has no effect."),
        ("timeout", "How long to wait for the answer."),
    ]
    private static let contentKeys: ConfigKeys = [
        ("each", "An expression whose first group, or whole match, is a value."),
        ("decode", "Decodes what `each` finds."),
    ]
    private static let notFoundKeys: [AnswerRules.Purpose: ConfigKeys.Element] = [
        .read: ("missing", "An expression, or statuses, for a read that finds no value."),
        .cas: ("mismatch", "An expression, or statuses, for a compare-and-set that finds another value."),
    ]

    /// Sections that lead through all branches of this parser, for the schema.
    static let samples = [
        "{http: GET /, body: a, headers: {a: a}, yes: [200], no: [1], missing: [1], mismatch: [1]}",
        "{command: [a], no: [1], missing: [1], mismatch: [1]}",
        "{line: a, yes: a, no: a, missing: a, mismatch: a, each: a}", "{websocket: a}",
    ]

    private let section: ConfigSection
    private let purpose: AnswerRules.Purpose
    private let content: AnswerRules.Content
    /// The first node of each role that may take the request.
    private let nodes: [NodeSettings]
    private let roleCount: Int
    private let placeholders: [String]

    /// Returns nil if the file lacks the section.
    ///
    /// - Parameter usual: the roles that take the request unless it names one; nil for all.
    init?(
        _ purpose: AnswerRules.Purpose,
        holding content: AnswerRules.Content,
        in file: ConfigSection,
        of cluster: ClusterPlan,
        at usual: Set<String>? = nil
    ) {
        let own = [Self.notFoundKeys[purpose]].compactMap(\.self) + (content == .nothing ? [] : Self.contentKeys)
        let section = file.section(purpose.rawValue, keys: Self.keys + own)
        guard file.node(purpose.rawValue)?.entries != nil else { return nil }
        self.init(section, purpose, holding: content, of: cluster, at: usual)
    }

    /// Returns nil if the entry is no mapping.
    init?(command entry: YAMLEntry, in file: ConfigSection, of cluster: ClusterPlan, at usual: Set<String>?) {
        let section = ConfigSection(
            entry.value,
            path: "commands.\(entry.key)",
            keys: Self.keys,
            problems: file.problems
        )
        guard entry.value.entries != nil else { return nil }
        self.init(section, .write, holding: .nothing, of: cluster, at: usual)
    }

    init(
        _ section: ConfigSection,
        _ purpose: AnswerRules.Purpose,
        holding content: AnswerRules.Content,
        of cluster: ClusterPlan,
        at usual: Set<String>?
    ) {
        self.section = section
        self.purpose = purpose
        self.content = content
        let named = section.value("role", as: .role(among: cluster.memberRoleNames)).map { [$0] } ?? usual
        nodes = cluster.memberRoles.filter { named?.contains($0.name ?? "") ?? true }.map(cluster.sample)
        roleCount = cluster.memberRoles.count
        if let role = cluster.roles.first(where: { $0.nodes == 0 && named == [$0.name ?? ""] }), section.has("role") {
            section.report("role", "is \(role.name ?? ""), which has no nodes; raise its `nodes` in cluster.yaml")
        }
        let operation: ClientOperation = purpose == .cas ? .cas(from: "", to: "") : .read
        let names = nodes.map { Set(RequestText.values(of: operation, key: "", node: $0, port: $0.port).keys) }
        placeholders = names.reduce(Set()) { $0.union($1) }.sorted()
    }

    /// Returns nil after it has reported an error.
    func request() -> RequestPlan? {
        for (key, needed) in [("body", "http"), ("headers", "http"), ("path", "websocket"), ("decode", "each")] {
            if section.has(key), !section.has(needed) { section.report(key, "works only with `\(needed)`") }
        }
        for key in ["line", "websocket"] where section.has(key) && !section.has("yes") {
            section.report(
                key,
                "needs `yes` to tell success from an error; add a regular expression, such as `yes: ^OK`"
            )
        }
        let rules = AnswerRules(
            purpose: purpose,
            content: content,
            yes: pattern("yes"),
            no: pattern("no"),
            notFound: Self.notFoundKeys[purpose].flatMap { pattern($0.key) },
            each: expression("each"),
            decodesBase64: section.text("decode", as: .word("base64", among: ["base64"])) != nil
        )
        return request(form(), rules, headers: headers())
    }

    /// Returns the request that starts a process of `client`; nil after it has reported an error.
    func start(ofClient words: [String]?, at key: String, in section: ConfigSection) -> RequestPlan? {
        let texts = words?.map { template($0, of: key, in: section) }
        for name in ["key", "value"] where texts?.contains(where: { $0.uses(name) }) == true {
            section.report(key, "cannot contain {\(name)}; the client gets each request on its standard input")
        }
        return request(texts.map(RequestPlan.Form.command), AnswerRules(), headers: [])
    }

    private func request(_ form: RequestPlan.Form?, _ rules: AnswerRules, headers: [(String, RequestText)])
        -> RequestPlan?
    {
        let ports = nodes.flatMap(\.worker.ports)
        let known = ports.isEmpty ? "which has none" : "such as \(ports[0])"
        let port = section.text(
            "port",
            as: .string("a name from worker.ports in cluster.yaml, \(known)") { ports.contains($0) }
        )
        let timeout = section.value(
            "timeout",
            as: .duration(ConfigLimits.period),
            default: Profile.defaultRequestTimeout
        )
        guard let form else { return nil }
        var request = RequestPlan(form: form, port: port, timeout: timeout, rules: rules, headers: headers)
        // A role that lacks a port of the request cannot be meant.
        let needed = ports.filter { $0 == port || request.uses("port.\($0)") }
        let roles = nodes.filter { needed.allSatisfy($0.worker.ports.contains) }.compactMap(\.role?.name)
        if roleCount > 1, roles.count < roleCount { request.roles = Set(roles) }
        return request
    }

    private func form() -> RequestPlan.Form? {
        switch section.requiredKey(among: Self.forms) {
        case "http": return http()
        case "line": return message("line").map { .line($0) }
        case "websocket":
            let kind = ConfigValueKind.string("a path such as /chat", schema: .string(pattern: "/[!-~]*")) {
                Self.isTarget($0[...])
            }
            let path = section.text("path", as: kind)
            return message("websocket").map { .webSocket($0, path: template(path ?? "/", of: "path")) }
        case "command":
            let words = section.command(example: #"[./client, "{port}"]"#)
            return words.map { .command($0.map { template($0, of: "command") }) }
        default:
            let message = "`\(section.path)` needs exactly one of these keys: \(Self.forms.joined(separator: ", "))"
            section.problems.report(message, at: section.position)
            return nil
        }
    }

    private func http() -> RequestPlan.Form? {
        let expected = "a method and a path without a host, such as GET /kv/{key}"
        let kind = ConfigValueKind.string(expected, schema: .string(pattern: " *[A-Za-z]+ +/[!-~]* *")) { text in
            let words = text.split(separator: " ")
            return words.count == 2 && words[0].allSatisfy { $0.isASCII && $0.isLetter } && Self.isTarget(words[1])
        }
        guard let words = section.text("http", as: kind)?.split(separator: " "),
            let body = section.has("body") ? message("body") : template("", of: "body")
        else { return nil }
        return .http(method: words[0].uppercased(), target: template(String(words[1]), of: "http"), body: body)
    }

    private func headers() -> [(String, RequestText)] {
        let entries = section.mapping("headers", keys: "[A-Za-z0-9._-]+", example: "{X-Tenant: shop}") ?? []
        return entries.compactMap { entry in
            let name = entry.key
            let path = "\(section.path(of: "headers")).\(name.abridged)"
            let value = ConfigValueKind.verbatim.read(entry.value, path: path, section.problems)
            func report(_ problem: String) { section.problems.report("`\(path)` \(problem)", at: entry.keyPosition) }
            if name.isEmpty || !name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }) {
                report("is not a valid header name; expected letters, digits and hyphens")
            } else if ["content-length", "transfer-encoding"].contains(name.lowercased()) {
                report("is set automatically from the body; delete this header")
            } else if value.map(HTTPCall.fitsInHeader) == false {
                report("has a line break or another control character; write it in one line")
            }
            return value.map { (name, template($0, of: "headers")) }
        }
    }

    private static func isTarget(_ text: Substring) -> Bool {
        text.hasPrefix("/") && text.utf8.allSatisfy { (0x21...0x7E).contains($0) }
    }

    private func message(_ key: String) -> RequestText? {
        quotedText(key).map { template($0, of: key) }
    }

    /// Returns a text that is likely to begin with a bracket, as JSON and expressions do.
    private func quotedText(_ key: String) -> String? {
        guard let node = section.node(key) else { return nil }
        if case .scalar = node.content { return section.text(key) }
        section.report(key, "must be a string, but YAML reads it as \(node.kind); put the value in single quotes")
        return nil
    }

    private func template(_ text: String, of key: String, in other: ConfigSection? = nil) -> RequestText {
        let template = RequestText(text, names: placeholders)
        for word in template.otherWords where word.hasPrefix("port.") || NearestName.find(word, in: placeholders) != nil
        {
            (other ?? section).report(
                key,
                "has the unknown placeholder {\(word.abridged)}" + NearestName.advice(word, in: placeholders)
            )
        }
        return template
    }

    /// Returns an expression, or the statuses or exit codes in a list of numbers.
    private func pattern(_ key: String) -> AnswerPattern? {
        let takesStatuses =
            key == "yes" ? section.has("http") && purpose != .read : section.has("http") || section.has("command")
        guard takesStatuses, section.node(key)?.items?.isEmpty == false else {
            return expression(key).map(AnswerPattern.expression)
        }
        if key == "yes" {
            let successes = 200...AnswerRules.redirectsAfterWrite.upperBound
            return .statuses(section.list(key, of: .integer(successes), example: "[302]", default: []))
        }
        let range = section.has("http") ? 300...599 : 1...255
        return .statuses(section.list(key, of: .integer(range), example: "[503]", default: []))
    }

    private func expression(_ key: String) -> RegularExpression? {
        guard let text = quotedText(key) else { return nil }
        if let name = placeholders.first(where: RequestText(text, names: placeholders).uses) {
            section.report(key, #"cannot contain {\#(name)}; values match v\d+, and keys k\d+"#)
        }
        do {
            return try RegularExpression(perlStyle: text)
        } catch {
            section.report(key, "is not a valid regular expression: \(error.reason)")
            return nil
        }
    }
}
