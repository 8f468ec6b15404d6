import YAML

extension PublishedPort {
    private static let loopbacks = ["127.0.0.1:", "localhost:"]

    /// Reads `8004`, `8004:8000` or `8004:{{port.admin}}`, also with Compose's `127.0.0.1:` before and `/tcp` behind.
    private init?(_ text: String, portNames: [String]) {
        let start = Self.loopbacks.first(where: text.hasPrefix)?.count ?? 0
        let parts = text.dropFirst(start).dropLast(text.hasSuffix("/tcp") ? 4 : 0)
            .split(separator: ":", omittingEmptySubsequences: false)
        func port(_ digits: Substring) -> Int? {
            Int(digits).flatMap { (1...ConfigLimits.port).contains($0) ? $0 : nil }
        }
        guard parts.count <= 2,
            let outer = port(parts[0]).map({ Progression(first: $0) }) ?? Progression(ofPorts: parts[0])
        else { return nil }
        let target: Target? = parts.dropFirst().first.flatMap { inner in
            if let ports = Progression(ofPorts: inner) { return .byIndex(ports) }
            return inner == "{{port}}"
                ? .main
                : port(inner).map(Target.number) ?? portNames.first { inner == "{{port.\($0)}}" }.map(Target.named)
        }
        if parts.count == 2, target == nil { return nil }
        self.init(outer: outer, target: target)
    }

    /// Reads the key `publish`; nil if it is absent.
    static func all(in section: ConfigSection, portNames: [String]) -> [PublishedPort]? {
        let kind = ConfigValueKind(
            expectation: "a port of this machine and one of the node, such as \"8004:8000\"",
            schema: { .any },
            parse: { PublishedPort($0.text, portNames: portNames) },
            hint: { scalar in
                if scalar.text.hasSuffix("/udp") {
                    return "UDP ports cannot be published; use the node's own address instead"
                }
                return scalar.text.count { $0 == ":" } > 1
                    ? "leave out the address, because ports are always published at localhost" : nil
            }
        )
        let path = section.path(of: "publish")
        let ports = section.oneOrMore("publish").compactMap { kind.read($0, path: path, section.problems) }
        if Set(ports.map(\.outer.first)).count < ports.count {
            section.problems.report(
                "\(path) uses the same port of this machine twice",
                at: section.position(of: "publish")
            )
        }
        return section.node("publish") == nil ? nil : ports
    }
}

extension ClusterPlan {
    /// Reports ports that cannot be published. Moves the page away from one, unless `ui.port` has chosen its port.
    mutating func checkPublishedPorts(_ file: ConfigSection) {
        guard publishesPorts else { return }
        if wire == .off {
            let message = "publish does not work with `wire: off`; delete that line"
            file.problems.report(message, at: file.position(of: "wire"))
        }
        let all = nodeNames.map(node)
        if let wanted = pagePort, file.node("ui")?["port"] == nil {
            pagePort = (1...wanted).last { port in all.allSatisfy { $0.published[port] == nil } }
        }
        guard let (node, message) = publishingClash(among: all), let role = role(named: node.role?.name) else { return }
        file.problems.report(message, at: file.origin(of: "publish", in: "worker", for: role).position)
    }
}
