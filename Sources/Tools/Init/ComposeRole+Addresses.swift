import ClusterConfig
import YAML

/// Host names and ports.
extension ComposeRole {
    private static let maxPublishedRange = 32
    private static let localAddresses = ["", "0.0.0.0", "127.0.0.1", "localhost", "::", "[::]", "::1", "[::1]"]

    mutating func translateAddresses() {
        let names = translateHostNames()
        let declared = translatePorts()
        let dialled = names.flatMap { file.mentionedHosts[$0] ?? [] }
        // Numbered services such as etcd1 and etcd2 fold only if this guess is the same for all of them.
        let siblings = file.services.filter { $0.name.filter { !$0.isNumber } == service.name.filter { !$0.isNumber } }
        let shared = (file.mentionedHosts[siblings[0].name.lowercased()] ?? []).filter { port in
            siblings.count > 1
                && siblings.allSatisfy { file.mentionedHosts[$0.name.lowercased()]?.contains(port) == true }
        }
        let (port, isServed) = choosePort(declared: declared, dialled: shared + dialled)
        identity.formUnion(names + (declared + [port].compactMap(\.self)).map(String.init))
        if let port {
            section.set(
                "port",
                "\(port)",
                comment: Set(declared).count > 1
                    ? "a guess among the service's ports; `up` waits until it is open" : nil
            )
        }
        if let command = translateHealthCheck() {
            return section.set("health", entries: [Draft.Setting(key: "ready", value: .list(command))])
        }
        if isJob || isServed { return }
        section.set("health", "{check: none}", comment: "delete this line if the program listens on `port`")
        guard port == nil else { return }
        section.addGap(
            "\(source.name):\(service.position.line) has no port for the service `\(service.name)`, so the new "
                + "cluster.yaml turns its health check off. If the service is a server, set `port` in its role, and "
                + "delete the line `health` to turn the check back on. "
                + "If it is a task that ends, add `job: once` or `job: always`. "
                + "If it keeps running without a port, change nothing"
        )
    }

    /// Chooses the main port, and says whether the program evidently listens there. If it did not, `up` would time out.
    private mutating func choosePort(declared: [Int], dialled: [Int]) -> (port: Int?, isServed: Bool) {
        let usual = dockerfile.ports + [stockImage?.port].compactMap(\.self)
        let typed = (service["command"]?.value.quotation ?? "").split { !$0.isNumber }.compactMap { Int($0) }
        var known = declared.filter((dialled + usual).contains) + declared.filter(typed.contains) + declared + dialled
        // A server's image also runs its workers and its clients, with another command.
        if service["command"] == nil, service["entrypoint"] == nil { known += usual }
        if let variable = environment["PORT"] {
            if let port = ComposePort.range(file.variables.resolved(variable.value ?? "$PORT")[...])?.first {
                return (port, known.contains(port))
            }
            addGap(variable.origin, "the supervisor sets PORT to the role's `port`, so check that `port` is right")
        }
        // Several services often share these files, so their PORT may be meant for another one.
        let shared = (variablesOfFiles["PORT"] ?? dockerfile.environment["PORT"] ?? portInCopiedDotEnv).flatMap {
            ComposePort.range($0[...])?.first
        }
        let port = known.first { $0 == shared } ?? known.first ?? shared
        if let shared, shared != port {
            section.addComment("In Compose, PORT is \(shared). Here the supervisor sets it to the role's `port`.")
        }
        return (port, !known.isEmpty)
    }

    /// Sets `publish`, and returns the ports of the container.
    private mutating func translatePorts() -> [Int] {
        var inner: [Int] = []
        var published: [String] = []
        for item in service.items("ports") + service.items("expose") {
            guard let port = ComposePort(item.value, file.variables) else {
                addGap(item, "these ports could not be read, so add them to `publish`, as in \"8080:80\"")
                continue
            }
            inner.append(port.inner.lowerBound)
            if item.key == "ports" { published += publish(port, of: item) }
        }
        section.set("publish", list: published)
        return inner
    }

    private mutating func publish(_ port: ComposePort, of item: YAMLEntry) -> [String] {
        guard let outer = port.outer, !isJob else {
            addComment(item, "this port is not published; connect to the node's address, which `status` shows")
            return []
        }
        let pairs = Array(zip(outer, port.inner).prefix(Self.maxPublishedRange))
        let needed = pairs.flatMap { $0.0..<$0.0 + nodeCount }
        if !port.isTCP {
            addGap(item, "UDP ports cannot be published, so use the node's own address, which `status` shows")
        } else if pairs.count < port.inner.count {
            addGap(item, "this range is too large, so list only the ports that you need under `publish`")
        } else if Set(needed).subtracting(claims.publishedPorts).count(where: { $0 <= 65535 }) < needed.count {
            addGap(
                item,
                "each node needs its own port on your machine, and this one is taken, "
                    + "so add a different one to `publish`"
            )
        } else {
            claims.publishedPorts.formUnion(needed)
            if outer.lowerBound < 1024 {
                addGap(item, "only root may use ports below 1024, so choose a higher port in `publish`")
            }
            if !Self.localAddresses.contains(port.address) {
                addComment(item, "this port is published only at localhost")
            }
            return pairs.map { "\($0):\($1)" }
        }
        return []
    }

    /// Sets `hostname`, which is the only name that a node can have besides its role's. Returns all names of the service.
    private mutating func translateHostNames() -> [String] {
        let all = collectHostNames()
        var resolving = [service.role, "\(service.role)-1"]
        var hostName: String?
        for (name, entry) in all where entry.key == "hostname" || !resolving.contains(name.lowercased()) {
            if hostName == nil, Self.isHostName(name) {
                hostName = name
                resolving.append(name.lowercased())
            } else if entry.key == "container_name", file.mentionedHosts[name.lowercased()] == nil {
                addComment(entry, "other nodes cannot use this as a host name")
            } else {
                addGap(
                    entry,
                    "the host name \(name) will not resolve, so make the other programs connect to \(service.role)"
                )
            }
        }
        if let hostName { section.set("hostname", text: hostName) }
        return all.map { $0.name.lowercased() }
    }

    /// Returns the names of the service, the most important first. Reports fixed addresses.
    private mutating func collectHostNames() -> [(name: String, origin: YAMLEntry)] {
        func named(_ key: String) -> [(name: String, origin: YAMLEntry)] {
            service.items(key).suffix(1).map { (file.text($0.value) ?? "", $0) }
        }
        let name = YAMLNode(.scalar(YAMLScalar(service.name, style: .plain)), at: service.position)
        var names =
            named("hostname") + [(service.name, YAMLEntry(key: "services", keyPosition: service.position, value: name))]
        let networks = service.items("networks").flatMap { $0.value.entries ?? [] }
        for entry in networks.flatMap({ $0.value.entries ?? [] }) {
            if entry.key == "aliases" {
                names += (entry.value.items ?? []).compactMap(file.text).map { ($0, entry) }
            } else if entry.key.hasPrefix("ipv") {
                identity.insert(file.text(entry.value) ?? "")
                addGap(
                    entry,
                    "a node cannot have a fixed IP address, so replace the address with \(service.role) or "
                        + "{{host}} wherever it is used"
                )
            }
        }
        for link in file.dependencies where link.origin.key == "links" && link.name == service.name {
            if let alias = link.value { names.append((alias, link.origin)) }
        }
        return names + named("container_name")
    }

    private static func isHostName(_ name: String) -> Bool {
        name.count <= 60
            && name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
                !label.isEmpty && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
            }
    }
}
