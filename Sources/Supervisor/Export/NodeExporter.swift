import Basics
import ClusterConfig

/// Fills in the texts of nodes, with the host names and ports of another place.
///
/// The placeholders are first replaced by marks that no other text contains, and that say whose port or host each one is:
/// numbers for ports (``NodePort``), characters for hosts (``HostMark``).
struct NodeExporter {
    private static let loopbacks = ["localhost", "127.0.0.1", "[::1]"]
    /// Parts of the names of variables that hold secrets.
    private static let secretWords = ["SECRET", "TOKEN", "PASSW", "API_KEY", "PRIVATE_KEY", "CREDENTIAL"]

    let plan: ClusterPlan
    let templates: NodeTemplates
    let place: Place
    /// All nodes, as texts about other nodes see them.
    private let nodes: [NodeSettings]
    private(set) var notes: [String] = []

    init(_ plan: ClusterPlan, _ templates: NodeTemplates, _ place: Place) {
        var plan = plan
        if place.host != nil { notes = plan.adaptToSecret() }
        self.plan = plan
        self.templates = templates
        self.place = place
        nodes = (1...plan.nodes).map { plan.marked($0, isOwn: false) }
    }

    mutating func node(_ number: Int) throws(TemplateError) -> ExportedNode {
        let settings = plan.node(number)
        let own = ownSettings(number)
        let filled = try own.filled(among: nodes)
        let command = placed(filled.program.command, of: settings)
        var variables = try dotEnv(own).merging(filled.environment) { _, stronger in stronger }
        if settings.program.isBuiltIn, variables.removeValue(forKey: "INSECURE") != nil {
            note("INSECURE: not exported, because the nodes get a secret")
        }
        for (name, value) in variables.sorted(on: \.key) {
            variables[name] = placed(value, label: name, listens: Self.namesListener(name), of: settings)
            if Self.secretWords.contains(where: name.uppercased().contains) {
                note("\(name): the output contains its value; keep the file to yourself if that is a secret")
            }
        }
        variables.merge(clientVariables(of: settings, command, variables)) { own, _ in own }
        var readiness = settings.program.isBuiltIn ? nil : settings.readiness
        if let command = readiness { readiness = try self.command(command, of: number, isInside: true) }
        let ports = zip([nil] + settings.namedPorts.map(\.name), 0...).dropFirst(settings.isPublic ? 0 : 1)
        return ExportedNode(
            number: number,
            name: plan.exportedName(of: number),
            isBuiltIn: settings.program.isBuiltIn,
            isPublic: settings.isPublic,
            command: command,
            readiness: readiness,
            variables: addresses(settings).merging(variables) { _, own in own }
                .merging(settingsOfMesh(settings, variables)) { _, stronger in stronger }
                .filter { !settings.program.isBuiltIn || Self.defaults[$0.key] != $0.value },
            ports: ports.map { name, index in
                ExportedPort(
                    name: name,
                    number: place.port(index, of: number, plan),
                    local: index == 0 && plan.hosts == .shared
                        ? settings.port : plan.basePort + number + index * NamedPort.distance
                )
            },
            role: settings.role,
            prerequisites: settings.prerequisites,
            lifecycle: settings.lifecycle,
            usesTerminal: settings.worker.usesTerminal
        )
    }

    /// Returns a command of cluster.yaml as a node would run it.
    ///
    /// - Parameter isInside: whether the command runs beside the node, so that the node's own address stays as it is.
    func command(_ command: [String], of number: Int, isInside: Bool) throws(TemplateError) -> [String] {
        let filled = try ownSettings(number).values(among: nodes).fill(command)
        let placed = filled.map { replacingPorts(in: $0, of: number, keepsOwnHost: isInside).text }
        guard !isInside, let shared = place.shared, let host = place.host else { return placed }
        return placed.map {
            $0.replacing(shared.name, with: plan.exportedName(of: number)).replacing(shared.host, with: host(number))
                .replacing(shared.index, with: String(plan.role(of: number)?.index ?? number))
        }
    }

    private func ownSettings(_ number: Int) -> NodeSettings {
        var own = plan.marked(number, isOwn: true)
        guard let shared = place.shared else { return own }
        own.name = shared.name
        guard own.role != nil else { return own }
        own.worker.command = own.worker.command.map { $0.replacing("{{index}}", with: shared.index) }
        own.worker.environment = own.environment.mapValues { $0.replacing("{{index}}", with: shared.index) }
        return own
    }

    /// Returns the variables in the `.env` of the template.
    private mutating func dotEnv(_ own: NodeSettings) throws(TemplateError) -> [String: String] {
        let files = try templates[own.template]?.render(own.values(among: nodes)) ?? []
        let settings = DotEnv(files.first { $0.path == ".env" }?.contents ?? [])
        for remark in settings.remarks {
            note(".env:\(remark.line): check the line against the output: \(remark.reason)")
        }
        // The built-in node does not read its public key.
        return settings.values.filter { !own.program.isBuiltIn || $0.key != "MY_PUBLIC_KEY" }
    }

    /// Returns the variables that tell a node where it is, and where the others are.
    private func addresses(_ node: NodeSettings) -> [String: String] {
        let known = plan.knownNumbers(of: node.number, existing: 1...plan.nodes)
        var variables = [
            "KNOWN_PEERS": known.map { address(of: plan.node($0), place.host?($0)) }.joined(separator: ",")
        ]
        guard place.host != nil else { return variables }
        if plan.hosts == .separate { variables["HOST"] = ownHost(node.number) }
        if node.isPublic { variables["ADVERTISE"] = address(of: node, ownHost(node.number)) }
        return variables
    }

    /// Returns the variables that open a known server to clients. On a separate host it needs none, because the wire
    /// takes its `localhost` for the node's address.
    private mutating func clientVariables(
        of node: NodeSettings,
        _ command: [String],
        _ own: [String: String]
    ) -> [String: String] {
        guard plan.hosts == .separate, let server = KnownServer(command) else { return [:] }
        let added = server.clientVariables(for: command, own, host: ownHost(node.number))
        if !added.isEmpty {
            note("\(ReadableText.list(added.keys.sorted())): added, so that clients on other hosts can connect")
        }
        return added
    }

    /// Returns the variables that cluster.yaml cannot set, and the paths of the secrets.
    private func settingsOfMesh(_ node: NodeSettings, _ own: [String: String]) -> [String: String] {
        var variables = [
            "NODE_ID": place.shared?.name ?? plan.exportedName(of: node.number),
            "PORT": String(place.port(0, of: node.number, plan)),
            "PUBLIC": String(node.isPublic), "WEBSOCKET": String(node.usesWebSocket),
            "TOPOLOGY": plan.mesh.topology.rawValue, "DEGREE": String(plan.mesh.degree),
            "DURABILITY": plan.mesh.durability.rawValue,
            "ALLOWED_ORIGINS": plan.mesh.allowedOrigins.joined(separator: ","),
        ]
        for (index, port) in node.namedPorts.enumerated() {
            variables[port.variable] = String(place.port(index + 1, of: node.number, plan))
        }
        if node.ownID != nil { variables["NODE_ID"] = own["NODE_ID"] }
        guard node.program.isBuiltIn else { return variables }
        if place.host == nil { return variables }
        variables["MESH_SECRET_FILE"] = "\(place.secrets)/mesh-secret"
        guard node.isPublic else { return variables }
        variables["BIND"] = place.bind
        variables["CLIENT_TOKEN_FILE"] = "\(place.secrets)/client-token"
        let hosts = [own["ALLOWED_HOSTS"]].compactMap(\.self) + place.clientHosts
        if !hosts.isEmpty { variables["ALLOWED_HOSTS"] = hosts.joined(separator: ",") }
        return variables
    }

    /// Settings that the built-in node has anyway.
    private static let defaults = [
        "PUBLIC": "true", "WEBSOCKET": "true", "TOPOLOGY": "full", "DEGREE": "8", "DURABILITY": "normal",
        "ALLOWED_ORIGINS": "",
    ]

    private func address(of node: NodeSettings, _ host: String?) -> String {
        "\(node.usesWebSocket ? "ws" : "http")://\(host ?? "localhost"):\(place.port(0, of: node.number, plan))"
    }

    // MARK: Hosts and ports

    /// Returns the host name of a node in its own texts.
    private func ownHost(_ number: Int) -> String {
        place.shared?.host ?? place.host?(number) ?? NodeSettings.sharedHost
    }

    private static func namesListener(_ text: String) -> Bool {
        ["bind", "listen"].contains(where: text.lowercased().contains)
    }

    /// Returns a node's command with the hosts and ports of the place.
    private mutating func placed(_ command: [String], of node: NodeSettings) -> [String] {
        let known = KnownServer(command)?.listeningOptions ?? []
        return zip([""] + command, command).map { previous, word in
            // The value of an option may be a word of its own.
            let isValue = !word.hasPrefix("-") && previous.hasPrefix("-") && !previous.contains { "= ".contains($0) }
            let option = isValue ? previous : word
            let name = option.hasPrefix("-") ? option.drop { $0 == "-" }.prefix { $0 != "=" } : ""
            let listens = Self.namesListener(word) || Self.namesListener(option) || known.contains(name)
            return placed(word, label: node.program.key, listens: listens, of: node)
        }
    }

    /// Returns a text with the hosts and ports of the place, and notes what the user has to check.
    ///
    /// - Parameters:
    ///   - label: the name of the variable, or the key of the command.
    ///   - listens: whether the text is an address to listen on.
    private mutating func placed(_ text: String, label: String, listens: Bool, of node: NodeSettings) -> String {
        let (result, lacksHost) = replacingPorts(in: text, of: node.number, keepsOwnHost: listens)
        if !plan.roles.isEmpty, text.contains("node-"),
            let named = (1...plan.nodes).last(where: { text.contains(NodeName.name(of: $0)) })
        {
            let names = "\(NodeName.name(of: named)), which is now called \(plan.exportedName(of: named))"
            note("\(label) contains \(names); write a list of its role instead")
        }
        if lacksHost, place.host != nil {
            let host = plan.hosts == .separate ? "{{host}}" : "127.0.0.1"
            note("\(label) has ports of other nodes without their hosts; write \(host):{{port}} to get both")
        }
        if listens, place.host != nil, text.contains(HostMark.own.text) {
            note("\(label): {{host}} became a name; write 0.0.0.0 if the program needs an IP address to listen on")
        }
        guard place.host != nil, let loopback = Self.loopbacks.first(where: result.contains) else { return result }
        if listens {
            note("\(label): \(loopback) became 0.0.0.0, so that other hosts can connect")
            return Self.loopbacks.reduce(result) { $0.replacing($1, with: "0.0.0.0") }
        }
        note("\(label) contains \(loopback), where only the node itself can connect; write 0.0.0.0 if it listens there")
        return result
    }

    private mutating func note(_ text: String) {
        if !notes.contains(text) { notes.append(text) }
    }

    /// Replaces the ports and hosts of nodes by those of the place.
    ///
    /// With shared hosts, a port says which node a loopback address before it means. With separate hosts it does not:
    /// the loopback is the node's own, and a literal port stays as it is.
    ///
    /// - Returns: the text, and whether it names another node only by its port.
    private func replacingPorts(in text: String, of own: Int, keepsOwnHost: Bool) -> (text: String, lacksHost: Bool) {
        var result = ""
        var lacksHost = false
        let isShared = plan.hosts == .shared
        var rest = text[...]
        while let start = rest.firstIndex(where: \.isNumber) {
            let digits = rest[start...].prefix(while: \.isNumber)
            result += rest[..<start]
            rest = rest[digits.endIndex...]
            let loopback = isShared ? Self.loopbacks.first { result.hasSuffix($0 + ":") } : nil
            let mark = result.last == ":" ? result.unicodeScalars.dropLast().last.flatMap(HostMark.init) : nil
            let owner = mark.map { $0.number ?? own }
            guard let port = NodePort(digits, plan, followsLoopback: loopback != nil || isShared && mark != nil) else {
                result += digits
                continue
            }
            // `{{port + 500}}` would be the port of a node far behind this one. Without such a node, it is one more port
            // of this node.
            let namesNode = (1...plan.nodes).contains(port.number) && (isShared || owner == nil && !port.isOwn)
            let number = namesNode ? port.number : owner ?? own
            // In `host:4001@5001` both ports belong to the host.
            if loopback == nil, number != own, result.last != ":", result.last != "@" {
                lacksHost = lacksHost || !text.contains(HostMark(number: number).text)
            }
            if let owner, owner != number {
                result.removeLast(2)
                result += HostMark(number: number).text + ":"
            }
            if let loopback, let host = place.host, !(number == own && keepsOwnHost) {
                result.removeLast(loopback.count + 1)
                result += (port.isOwn && number == own ? place.shared?.host : nil) ?? host(number)
                result += ":"
            }
            let derived = place.derivedPort(port.index, of: number, plan) + port.number - number
            result += port.isFixed ? String(digits) : String(derived)
        }
        return (replacingHosts(in: result + rest, of: own), lacksHost)
    }

    private func replacingHosts(in text: String, of own: Int) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            if let mark = HostMark(scalar), mark.number ?? own <= plan.nodes {
                result += mark.number.flatMap { place.host?($0) } ?? ownHost(own)
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}

extension ClusterPlan {
    /// Switches the built-in nodes to WebSocket, because links over HTTP cannot carry a proof of the mesh's secret.
    ///
    /// - Returns: notes for the user.
    fileprivate mutating func adaptToSecret() -> [String] {
        let settings = (1...nodes).map(node)
        let overHTTP = settings.filter { $0.program.isBuiltIn && !$0.usesWebSocket }
        for node in overHTTP { overrides[node.number]?.usesWebSocket = true }
        for index in roles.indices where roles[index].worker.command == NodeProgram().command {
            roles[index].network.usesWebSocket = true
        }
        var notes: [String] = []
        if !overHTTP.isEmpty {
            let names = ReadableText.few(overHTTP.map(\.name))
            notes.append("websocket: true for \(names), because links over HTTP cannot prove the mesh's secret")
        }
        let own = settings.filter { !$0.program.isBuiltIn }
        if !own.isEmpty, own.count < nodes {
            let names = ReadableText.few(own.map(\.name))
            notes.append("\(names): the built-in nodes refuse your program unless it proves the mesh's secret")
        }
        return notes
    }
}

/// A port number in a text, and the node that it belongs to.
///
/// Ports from placeholders carry a mark, unless an override fixes them. Other numbers count as ports of nodes only behind
/// a loopback address.
private struct NodePort {
    /// The mark of a port is this number, plus ``ownMark`` in the texts of the node itself, plus its distance from
    /// `base_port`. Placeholders such as `{{port - 1}}` change it by less than ``reach``.
    private static let mark = 9_000_000_000_000
    private static let ownMark = 2 * reach
    private static let reach = 100_000

    /// The number of the node, perhaps one that does not exist.
    let number: Int
    /// 0 for the port of the mesh, 1 for the first name in `worker.ports`.
    let index: Int
    /// Whether the port was written as the node's own.
    let isOwn: Bool
    /// Whether the node's override sets the port, so that it is the same in every place.
    private(set) var isFixed = false

    static func marked(_ number: Int, isOwn: Bool) -> Int { mark + (isOwn ? ownMark : 0) + number }

    /// Returns nil for a number that is not the port of a node.
    init?(_ digits: Substring, _ plan: ClusterPlan, followsLoopback: Bool) {
        guard let value = Int(digits) else { return nil }
        if plan.hosts == .shared, let owner = plan.number(withOwnPort: value), owner <= plan.nodes {
            number = owner
            index = 0
            isOwn = false
            isFixed = true
            return
        }
        let isMark = (Self.mark - Self.reach..<Self.mark + Self.ownMark + Self.reach).contains(value)
        guard isMark || followsLoopback else { return nil }
        isOwn = isMark && value >= Self.mark + Self.ownMark - Self.reach
        let distance = isMark ? value - Self.mark - (isOwn ? Self.ownMark : 0) : value - plan.basePort
        index = max(0, distance - 1) / NamedPort.distance
        number = distance - index * NamedPort.distance
        guard isMark || (1...plan.nodes).contains(number) && index <= plan.worker(of: number).ports.count else {
            return nil
        }
    }
}

/// The character that stands for `{{host}}` in a text. It is one of Unicode's last plane, which is for private use.
private struct HostMark {
    static let own = HostMark(number: nil)
    private static let first: UInt32 = 0x10_0000

    /// The number of the node; nil for the node whose text it is.
    let number: Int?

    var text: String { Unicode.Scalar(Self.first + UInt32(number ?? 0)).map { String($0) } ?? "" }
}

extension HostMark {
    /// Returns nil for any other character.
    init?(_ scalar: Unicode.Scalar) {
        guard scalar.value >= Self.first else { return nil }
        number = scalar.value == Self.first ? nil : Int(scalar.value - Self.first)
    }
}

extension ClusterPlan {
    /// Returns a node's settings with marks in place of its host, and of the ports that follow from `base_port`.
    fileprivate func marked(_ number: Int, isOwn: Bool) -> NodeSettings {
        var settings = node(number)
        settings.host = HostMark(number: isOwn ? nil : number).text
        settings.name = exportedName(of: number)
        if settings.worker.port == nil {
            let mark = NodePort.marked(number, isOwn: isOwn)
            if settings.usualPort == nil { settings.port = mark } else { settings.usualPort = mark }
        }
        let host = hosts == .separate ? settings.host : NodeSettings.sharedHost
        settings.address = "\(settings.usesWebSocket ? "ws" : "http")://\(host):\(settings.port)"
        return settings
    }
}
