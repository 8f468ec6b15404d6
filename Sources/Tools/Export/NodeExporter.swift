import Basics
import ClusterConfig
import Posix
import Supervision

/// Fills in the texts of nodes, with the host names and ports of another place.
///
/// The placeholders are first replaced by marks that no other text contains, and that say whose port or host each one is:
/// numbers for ports (``PortMention``), characters for hosts (``HostMark``).
struct NodeExporter {
    static let loopbacks = ["localhost", "127.0.0.1", "[::1]"]
    /// Parts of the names of variables and options that hold secrets.
    private static let secretWords = [
        "SECRET", "TOKEN", "PASSW", "API_KEY", "PRIVATE_KEY", "CREDENTIAL", "REQUIREPASS", "MASTERAUTH",
    ]

    let plan: ClusterPlan
    let files: ProgramFiles
    let place: Place
    /// All nodes, as texts about other nodes see them.
    private let nodes: [NodeSettings]
    /// The ports of the loopback that `publish` takes.
    private let publishedPorts: Set<Int>
    /// The values of `hostname`. Such a name still resolves in the export, even if it looks like node-1.
    private let namesOfHosts: Set<String>
    private(set) var notes: [String] = []

    init(_ plan: ClusterPlan, _ files: ProgramFiles, _ place: Place) {
        var plan = plan
        if place.host != nil { notes = plan.adaptToSecret() }
        self.plan = plan
        self.files = files
        self.place = place
        nodes = plan.nodeNames.map { plan.marked($0, isOwn: false) }
        namesOfHosts = Set(plan.nodeNames.compactMap { plan.node($0).configuredHostName })
        publishedPorts = Set(nodes.flatMap { $0.published.keys })
    }

    mutating func node(_ member: NodeName) throws(TemplateError) -> ExportedNode {
        let settings = plan.node(member)
        let own = ownSettings(member)
        let filled = try own.filled(among: nodes)
        let command = placed(filled.program.command, of: settings)
        let rendered = try files.templates[own.template]?.template.render(own.values(among: nodes)) ?? []
        // Compose refuses a file that is named twice. Its last place decides what it overrides.
        let paths = Array(settings.worker.environmentFiles.reversed().distinct.reversed())
        let variableFiles = paths.compactMap { files.variableFiles[$0] }
        var variables = dotEnv(in: rendered, of: own).filter { !variableFiles.sets($0.key) }.merging(filled.environment)
        { _, stronger in stronger }
        if settings.program.isBuiltIn, place.host != nil, variables.removeValue(forKey: "INSECURE") != nil {
            note("INSECURE: not exported, because the nodes get a secret")
        }
        for (name, value) in variables.sorted(on: \.key) {
            variables[name] = placed(value, label: name, use: AddressUse(name: name), of: settings)
        }
        noteLiteralSecrets(in: command, variables)
        // The node's `env_file` has this variable already.
        variables = variables.filter { name, value in
            files.deferred.whole(value)?.name != name || !variableFiles.sets(name)
        }
        let withFiles = variableFiles.reduce(variables) { all, file in all.merging(file.values) { own, _ in own } }
        variables.merge(clientVariables(of: settings, command, withFiles)) { own, _ in own }
        var readiness = settings.program.isBuiltIn ? nil : settings.readiness
        if let command = readiness { readiness = try self.command(command, of: member, isInside: true) }
        let folder = place.folder(plan.exportedName(of: member))
        let start = directory(of: settings) ?? folder
        let texts = rendered.filter(FillCommand.canPass)
        let script =
            settings.runsUsersCode
            ? FillCommand(
                for: settings,
                files,
                rendered: texts.map(\.path),
                at: place,
                folder: folder,
                directory: start
            )
            : nil
        for (index, file) in texts.enumerated() where script != nil {
            variables[FillCommand.variable(ofText: index)] = placed(file, of: settings)
        }
        // As under `up`, a relative HOME begins at the working directory.
        if let home = variables["HOME"], home.hasPrefix(".") {
            variables["HOME"] = File.absolutePath(of: home, in: start)
        }
        if let script { readiness = readiness.map(script.command(checking:)) }
        let defaults = addresses(settings).filter { !variableFiles.sets($0.key) }
        var placedSettings = settings
        placedSettings.mesh.validator = filled.validator.map { placed($0, of: settings) }
        var all = defaults.merging(variables) { _, own in own }
            .merging(placedSettings.meshVariables(besides: withFiles)) { _, ofMesh in ofMesh }
            .merging(settingsOfMesh(settings, variables)) { _, stronger in stronger }
            .filter { !settings.program.isBuiltIn || Self.defaults[$0.key] != $0.value }
        // Under `up`, a script inherits these from the user's shell.
        for name in [command, readiness ?? []].flatMap({ ScriptVariables.expected(by: $0, shell: files.shell) })
        where files.shell[name] != nil && all[name] == nil && !variableFiles.sets(name) {
            all[name] = files.deferred.mark(for: DeferredVariables.Reference(name: name))
        }
        return ExportedNode(
            settings: settings,
            name: plan.exportedName(of: member),
            command: command,
            hasShell: FirstProcess.isShell(command, of: settings, in: files.directory),
            readiness: readiness,
            variables: all,
            ports: settings.isJob ? [] : ports(of: settings),
            published: published(by: settings),
            directory: directory(of: settings),
            variableFiles: variableFiles,
            fillCommand: script,
            secrets: ["mesh-secret", "client-token"].filter { all.values.contains("\(place.secrets)/\($0)") }
        )
    }

    /// Names the variables and options whose secret stands in cluster.yaml or the template itself.
    private mutating func noteLiteralSecrets(in command: [String], _ variables: [String: String]) {
        let words = command.flatMap { $0.split(whereSeparator: \.isWhitespace) }
        let options = zip(words, words.dropFirst() + [""]).filter { $0.0.hasPrefix("-") }.map { word, next in
            (key: String(word.prefix { $0 != "=" }), value: String(word.cut(at: "=")?.after ?? next))
        }
        // A switch such as USE_TOKEN=true holds no secret, whatever its name.
        let settings = variables.sorted(on: \.key).filter { !["true", "false"].contains($0.value) }
        noteSecrets(in: settings + options.filter { !$0.value.drop(while: "\"'".contains).hasPrefix("$") })
    }

    private mutating func noteSecrets(in settings: [(key: String, value: String)], advice: String = "${NAME}") {
        for (name, value) in settings
        where Self.secretWords.contains(where: name.uppercased().replacing("-", with: "_").contains) {
            guard files.deferred.references(in: value).isEmpty else { continue }
            note("\(name): the output contains its value; if that is a secret, write \(advice) in its place")
        }
    }

    private func ports(of node: NodeSettings) -> [ExportedPort] {
        let names: [String?] = [nil] + node.namedPorts.map(\.name)
        return names.enumerated().dropFirst(node.isPublic ? 0 : 1).map { index, name in
            let derived = plan.basePort + node.name.number + index * NamedPort.distance
            let local = index == 0 && plan.hosts == .shared ? node.port : derived
            let isFree = local <= UInt16.max && !publishedPorts.contains(local)
            return ExportedPort(
                name: name,
                number: place.port(index, of: node.name, plan),
                local: isFree ? local : nil
            )
        }
    }

    /// Returns a node's published ports. Its main port and its named ones may have other numbers in the place.
    private func published(by node: NodeSettings) -> [Int: Int] {
        let own = [node.port] + node.namedPorts.map(\.port)
        return node.published.mapValues { inner in
            own.firstIndex(of: inner).map { place.port($0, of: node.name, plan) } ?? inner
        }
    }

    private func directory(of node: NodeSettings) -> String? {
        let path = node.workingDirectory
        guard node.runsInOwnFolder else { return path.hasPrefix("/") ? path : File.normalised("\(place.root)/\(path)") }
        let inside = File.normalised(path).dropFirst(node.folderName.count + 1)
        return inside.isEmpty ? nil : place.folder(plan.exportedName(of: node.name)) + inside
    }

    /// Returns a command of cluster.yaml as a node would run it.
    ///
    /// - Parameter isInside: whether the command runs beside the node, so that the node's own address stays as it is.
    func command(_ command: [String], of member: NodeName, isInside: Bool) throws(TemplateError) -> [String] {
        let filled = try ownSettings(member).values(among: nodes).fill(command)
        let placed = filled.map { replacingPorts(in: $0, of: member, keepsOwnHost: isInside).text }
        guard !isInside, let shared = place.shared, let host = place.host else { return placed }
        return placed.map {
            $0.replacing(shared.name, with: plan.exportedName(of: member)).replacing(shared.host, with: host(member))
                .replacing(shared.index, with: String(plan.role(of: member)?.index ?? member.number))
        }
    }

    /// Whether a command gives another node's port without its host. Such a command fails on separate hosts.
    func lacksHosts(_ command: [String], of member: NodeName) throws(TemplateError) -> Bool {
        let filled = try ownSettings(member).values(among: nodes).fill(command)
        return place.host != nil
            && filled.contains { replacingPorts(in: $0, of: member, keepsOwnHost: false).lacksHost }
    }

    private func ownSettings(_ member: NodeName) -> NodeSettings {
        var own = plan.marked(member, isOwn: true)
        let node = plan.node(member)
        own.worker.command = own.worker.command.map { withExportedFolder(in: $0, of: node) }
        own.worker.environment = own.environment.mapValues { withExportedFolder(in: $0, of: node) }
        guard let shared = place.shared else { return own }
        own.exportedName = shared.name
        guard own.role != nil else { return own }
        own.worker.command = own.worker.command.map { $0.replacing("{{index}}", with: shared.index) }
        own.worker.environment = own.environment.mapValues { $0.replacing("{{index}}", with: shared.index) }
        return own
    }

    /// Replaces the paths that lead to a node's own folder by way of the cluster's directory, such as `./{{name}}/data`
    /// with `directory: .`. In an export, that folder is a volume, which lies elsewhere.
    private func withExportedFolder(in text: String, of node: NodeSettings) -> String {
        guard text.contains("{{name}}") else { return text }
        let start = File.absolutePath(of: node.workingDirectory, in: files.directory)
        let way = "\(files.directory)/{{name}}".relative(to: start)
        let paths = node.runsInOwnFolder ? ["../{{name}}", "../../{{name}}", way] : ["./\(way)", way]
        let isBoundary = { (character: Character) in character.isWhitespace || "=,;:'\"".contains(character) }
        var result = ""
        var rest = text[...]
        while !rest.isEmpty {
            var word = String(rest.prefix { !isBoundary($0) })
            let separators = rest.dropFirst(word.count).prefix(while: isBoundary)
            rest = rest[separators.endIndex...]
            // A bare `{{name}}` is the node's name, and not a path.
            if word != "{{name}}", let path = paths.first(where: word.isWithin) {
                word = place.folder(plan.exportedName(of: node.name)) + word.dropFirst(path.count)
            }
            result += word + separators
        }
        return result
    }

    /// Returns the variables in the `.env` of the template.
    private mutating func dotEnv(in rendered: [TemplateFile], of own: NodeSettings) -> [String: String] {
        let settings = DotEnv(rendered.first { $0.path == ".env" }?.contents ?? [])
        for remark in settings.remarks {
            note(".env:\(remark.line): check the line against the output: \(remark.reason)")
        }
        // The built-in node does not read its public key.
        return settings.values.filter { !own.program.isBuiltIn || $0.key != "MY_PUBLIC_KEY" }
    }

    /// Returns the variables that tell a node where it is, and where the others are.
    private func addresses(_ node: NodeSettings) -> [String: String] {
        let known = plan.knownNodes(of: node.name, existing: plan.nodeNames)
        var variables = [
            "KNOWN_PEERS": known.map { address(of: plan.node($0), place.host?($0)) }.joined(separator: ",")
        ]
        if node.isBesideMesh { variables.merge(variablesOfClients) { _, new in new } }
        guard place.host != nil else { return variables }
        if plan.hosts == .separate { variables["HOST"] = ownHost(node.name) }
        if node.isPublic, !node.isJob { variables["ADVERTISE"] = address(of: node, ownHost(node.name)) }
        return variables
    }

    private var variablesOfClients: [String: String] {
        let members = nodes.filter { $0.isBuiltIn && $0.isPublic }.map(\.name)
        return ClientVariables.values(
            for: members.map { (place.host?($0) ?? NodeSettings.sharedHost, place.port(0, of: $0, plan)) },
            tokenPath: place.host == nil ? nil : "\(place.secrets)/client-token"
        )
    }

    /// Returns the variables that open a known server to clients. On a separate host it needs none, because the wire
    /// takes its `localhost` for the node's address.
    private mutating func clientVariables(
        of node: NodeSettings,
        _ command: [String],
        _ own: [String: String]
    ) -> [String: String] {
        guard plan.hosts == .separate, let server = KnownServer(command) else { return [:] }
        let added = server.clientVariables(for: command, own, host: ownHost(node.name))
        if !added.isEmpty {
            note("\(ReadableText.list(added.keys.sorted())): added, so that clients on other hosts can connect")
        }
        return added
    }

    /// Returns the variables that cluster.yaml cannot set, and the paths of the secrets.
    private func settingsOfMesh(_ node: NodeSettings, _ own: [String: String]) -> [String: String] {
        var variables = [
            "NODE_ID": place.shared?.name ?? plan.exportedName(of: node.name),
            "PORT": String(place.port(0, of: node.name, plan)),
            "PUBLIC": String(node.isPublic), "WEBSOCKET": String(node.usesWebSocket),
        ]
        for (index, port) in node.namedPorts.enumerated() {
            variables[port.variable] = String(place.port(index + 1, of: node.name, plan))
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
        "\(node.usesWebSocket ? "ws" : "http")://\(host ?? "localhost"):\(place.port(0, of: node.name, plan))"
    }

    // MARK: Hosts and ports

    /// Returns the host name of a node in its own texts.
    private func ownHost(_ member: NodeName) -> String {
        place.shared?.host ?? place.host?(member) ?? NodeSettings.sharedHost
    }

    /// Returns a node's command with the hosts and ports of the place.
    private mutating func placed(_ command: [String], of node: NodeSettings) -> [String] {
        let options = KnownServer(command)?.listeningOptions ?? []
        return zip([""] + command, command).map { previous, word in
            // The words of a script have their own options.
            let own = word.hasPrefix("-") || !word.contains(where: \.isWhitespace) ? word[...] : ""
            let use = AddressUse(of: own, after: previous[...], listeningOptions: options)
            return placed(word, label: node.program.key, use: use, of: node)
        }
    }

    /// Returns the text of a template's file with the hosts and ports of the place.
    private mutating func placed(_ file: TemplateFile, of node: NodeSettings) -> String {
        let text = String(decoding: file.contents, as: UTF8.self)
        return text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            // Most formats begin a line with the name of a setting, which tells what an address is for.
            let name = String(line.drop { !$0.isLetter }.prefix { $0.isLetter || $0.isNumber || "-_.".contains($0) })
            noteSecrets(in: [(name, String(line))], advice: "{{env.NAME}}")
            return placed(String(line), label: file.path, use: AddressUse(name: name), of: node)
        }
        .joined(separator: "\n")
    }

    /// Returns a text with the hosts and ports of the place, and notes what the user has to check.
    ///
    /// - Parameters:
    ///   - label: the name of the variable, or the key of the command.
    ///   - use: the use of the text's addresses, unless an option in the text tells another.
    private mutating func placed(_ text: String, label: String, use: AddressUse, of node: NodeSettings) -> String {
        if !plan.roles.isEmpty, text.contains("node-"),
            let named = plan.nodeNames.last(where: { text.contains($0.text) }),
            !namesOfHosts.contains(named.text)
        {
            let names = "\(named), but the export renames that node to \(plan.exportedName(of: named))"
            note("\(label) contains \(names); write a list of its role instead")
        }
        let whole = replacingPorts(in: text, of: node.name, keepsOwnHost: false)
        guard place.host != nil else { return whole.text }
        if whole.lacksHost {
            let host = plan.hosts == .separate ? "{{host}}" : "127.0.0.1"
            note("\(label) has ports of other nodes without their hosts; write \(host):{{port}} to get both")
        }
        let options = KnownServer(node.worker.command)?.listeningOptions ?? []
        var (result, previous, rest) = ("", ""[...], text[...])
        while !rest.isEmpty {
            let word = rest.prefix { !$0.isWhitespace }
            let gap = rest[word.endIndex...].prefix(while: \.isWhitespace)
            let own = AddressUse(of: word, after: previous, listeningOptions: options)
            result += placed(word: String(word), label: label, use: own == .unknown ? use : own, of: node.name) + gap
            // A backslash only continues a script's line.
            if word != "\\" { previous = word }
            rest = rest[gap.endIndex...]
        }
        return result
    }

    /// Returns a word without blanks, with the hosts and ports of a place that has several hosts.
    private mutating func placed(word: String, label: String, use: AddressUse, of member: NodeName) -> String {
        let placed = replacingPorts(in: word, of: member, keepsOwnHost: use == .listened)
        let advice = "write 0.0.0.0 where the program listens, and {{host}} where it announces its address"
        if use == .unknown, placed.hasMovedOwnAddress {
            note("\(label): the node's own address became its name, but its use is unclear; \(advice)")
        }
        if use == .listened, word.contains(HostMark.own.text) {
            note("\(label): {{host}} became a name; write 0.0.0.0 if the program needs an IP address to listen on")
        }
        guard let loopback = Self.loopbacks.first(where: placed.text.contains) else { return placed.text }
        guard use == .listened else {
            note(
                "\(label) contains \(loopback), which now reaches only the node itself; \(advice). If it dials another server, write that server's host"
            )
            return placed.text
        }
        note("\(label): \(loopback) became 0.0.0.0, so that other hosts can connect")
        return Self.loopbacks.reduce(placed.text) { $0.replacing($1, with: "0.0.0.0") }
    }

    private mutating func note(_ text: String) {
        notes.append(text)
    }

    /// Replaces the ports and hosts of nodes by those of the place.
    ///
    /// With shared hosts, a port says which node a loopback address before it means. With separate hosts it does not:
    /// the loopback is the node's own, and a literal port stays as it is.
    private func replacingPorts(in text: String, of own: NodeName, keepsOwnHost: Bool) -> PlacedText {
        var result = ""
        var (lacksHost, hasMovedOwnAddress) = (false, false)
        let isShared = plan.hosts == .shared
        var rest = text[...]
        while let start = rest.firstIndex(where: \.isNumber) {
            let digits = rest[start...].prefix(while: \.isNumber)
            result += rest[..<start]
            rest = rest[digits.endIndex...]
            let loopback = isShared ? Self.loopbacks.first { result.hasSuffix($0 + ":") } : nil
            let mark = result.last == ":" ? result.unicodeScalars.dropLast().last.flatMap(HostMark.init) : nil
            let owner = mark.map { $0.node ?? own }
            guard let port = PortMention(digits, plan, followsLoopback: loopback != nil || isShared && mark != nil)
            else {
                result += digits
                continue
            }
            // `{{port + 500}}` would be the port of a node far behind this one. Without such a node, it is one more port
            // of this node.
            let namesNode = plan.contains(NodeName(port.number)) && (isShared || owner == nil && !port.isOwn)
            let target = namesNode ? NodeName(port.number) : owner ?? own
            // In `host:4001@5001` both ports belong to the host.
            if loopback == nil, target != own, result.last != ":", result.last != "@" {
                lacksHost = lacksHost || !text.contains(HostMark(node: target).text)
            }
            if let owner, owner != target {
                result.removeLast(2)
                result += HostMark(node: target).text + ":"
            }
            if let loopback, let host = place.host, !(target == own && keepsOwnHost) {
                hasMovedOwnAddress = hasMovedOwnAddress || port.isOwn && target == own
                result.removeLast(loopback.count + 1)
                result += (port.isOwn && target == own ? place.shared?.host : nil) ?? host(target)
                result += ":"
            }
            let derived = place.derivedPort(port.index, of: target, plan) + port.number - target.number
            result += port.isFixed ? String(digits) : String(derived)
        }
        let placed = replacingHosts(in: result + rest, of: own)
        return PlacedText(text: placed, lacksHost: lacksHost, hasMovedOwnAddress: hasMovedOwnAddress)
    }

    private func replacingHosts(in text: String, of own: NodeName) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            if let mark = HostMark(scalar), (mark.node ?? own).number <= plan.nodes {
                result += mark.node.flatMap { place.host?($0) } ?? ownHost(own)
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}

private struct PlacedText {
    let text: String
    /// Whether the text names another node only by its port.
    let lacksHost: Bool
    /// Whether the loopback before the node's own port has become its host name.
    let hasMovedOwnAddress: Bool
}

extension ClusterPlan {
    /// Switches the built-in nodes to WebSocket, because links over HTTP cannot carry a proof of the mesh's secret.
    ///
    /// - Returns: notes for the user.
    fileprivate mutating func adaptToSecret() -> [String] {
        let settings = nodeNames.map(node)
        let overHTTP = settings.filter { $0.program.isBuiltIn && !$0.usesWebSocket }
        for node in overHTTP { overrides[node.name]?.usesWebSocket = true }
        for index in roles.indices where roles[index].worker.command == NodeProgram().command {
            roles[index].network.usesWebSocket = true
        }
        var notes: [String] = []
        if !overHTTP.isEmpty {
            let names = ReadableText.few(overHTTP.map(\.name.text))
            notes.append("websocket: true for \(names), because links over HTTP cannot prove the mesh's secret")
        }
        let clients = settings.filter(\.isBesideMesh)
        if !clients.isEmpty {
            notes.append(
                "\(ReadableText.few(clients.map(\.name.text))): to use the nodes in \(ClientVariables.nodes), your program has to "
                    + "send the token from \(ClientVariables.tokenFile). To join their gossip, it has to prove the mesh's secret"
            )
        }
        let own = settings.filter { !$0.program.isBuiltIn && !$0.isBesideMesh }
        if !own.isEmpty, settings.contains(where: \.isBuiltIn) {
            let names = ReadableText.few(own.map(\.name.text))
            notes.append("\(names): the built-in nodes refuse your program unless it proves the mesh's secret")
        }
        return notes
    }
}
