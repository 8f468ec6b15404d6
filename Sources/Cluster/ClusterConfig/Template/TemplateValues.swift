import Supervision

/// The values of the placeholders in the texts of one node.
///
/// | placeholder | becomes |
/// |---|---|
/// | `{{name}}`, `{{number}}`, `{{host}}`, `{{port}}`, `{{address}}` | the node's own |
/// | `{{role}}`, `{{index}}` | its role, and its number within that |
/// | `{{id}}` | what the hook `init` has printed in it |
/// | `{{port.client}}` | its port of that name |
/// | `{{known_peers}}` | a JSON array of the addresses that it knows when it starts |
/// | `{{list.members}}` | a list of nodes |
/// | `{{env.X}}` | a variable that cluster.yaml sets for it |
///
/// A whole number can be added to ports and numbers or subtracted from them, as in `{{number - 1}}`. The index can
/// be multiplied too; see ``Progression``.
package struct TemplateValues: Equatable, Sendable {
    /// Where a text with placeholders stands.
    ///
    /// A list must not contain lists or variables, and a variable must not contain variables. So none can contain itself.
    package enum Place: Sendable {
        /// The text for one node in a list.
        case list
        /// The value of an environment variable.
        case variable
        /// The hook `setup`, which runs for no node in particular.
        case cluster
        /// A template, a command or another hook.
        case anywhere
    }

    package internal(set) var node: NodeSettings
    /// All nodes of the cluster, by number.
    package let nodes: [NodeSettings]
    /// The numbers of the nodes that `node` knows when it starts.
    fileprivate let known: [NodeName]
    private var lists: [String: NodeList] { node.lists }
    fileprivate var place = Place.anywhere
    /// Whether the text is run as code, so that an id in it must be harmless.
    var isInScript = false

    /// Returns a text of cluster.yaml with its placeholders replaced. Other programs use braces, too, as in
    /// `docker ps --format {{.Names}}`; these stay in commands and variables.
    package func fill(_ text: String, in place: Place) throws(TemplateError) -> String {
        if !text.contains("{{") { return text }
        let values = at(place)
        return try TemplateRenderer.render(text, values: values, file: "", isForeign: values.isForeign)
    }

    /// Throws what ``fill(_:in:)`` would. Returns a complaint if all braces that stay hold plain words, such as
    /// `{{kind}}`, which were probably meant as placeholders.
    func check(_ text: String, in place: Place) throws(TemplateError) -> TemplateError? {
        let values = at(place)
        var foreign: [String] = []
        _ = try TemplateRenderer.render(text, values: values, file: "") { inside in
            guard values.isForeign(inside) else { return false }
            foreign.append(inside ?? "")
            return true
        }
        return foreign.allSatisfy { EnvironmentName.isValid($0) } ? foreign.first.map(values.unknown) : nil
    }

    /// Whether a text contains the id of any node, directly or through a list or a variable.
    func usesIDs(_ text: String, in place: Place = .anywhere) -> Bool {
        TemplateRenderer.placeholders(in: text, values: self).contains { name in
            if name.hasPrefix("list."), place != .list, let list = lists[String(name.dropFirst(5))] {
                return usesIDs(list.each, in: .list)
            }
            if name.hasPrefix("env."), place == .anywhere, let value = node.environment[String(name.dropFirst(4))] {
                return usesIDs(value, in: .variable)
            }
            return name == "id"
        }
    }

    private func at(_ place: Place) -> TemplateValues {
        var values = self
        values.place = place
        return values
    }

    /// Whether the text between braces is neither a placeholder nor a mistyped one.
    private func isForeign(_ inside: String?) -> Bool {
        if place == .list { return false }
        guard let inside else { return true }
        if ["port.", "list.", "env."].contains(where: inside.hasPrefix) { return false }
        if node.role != nil, Progression("{{\(inside)}}") != nil { return false }
        let word = Self.trimmed(inside.prefix { $0 != "+" && $0 != "-" })
        if word == "host" { return false }
        // Templates of other tools often have words like `hosts`, so do not take them for a mistyped `host`.
        let known = at(place == .cluster ? .anywhere : place).names.filter { $0 != "host" }
        return !EnvironmentName.isValid(word) || NearestName.find(word, in: known) == nil
    }

    /// Returns a command with its placeholders replaced.
    ///
    /// An argument that consists of a list without `join` becomes one argument for each node.
    package func fill(_ command: [String], in place: Place = .anywhere) throws(TemplateError) -> [String] {
        var filled: [String] = []
        let scripts = PrintedID.scripts(in: command)
        var values = at(place)
        let budget = ExpansionBudget.forPlaceholders()
        for (index, text) in command.enumerated() {
            values.isInScript = scripts.contains(index)
            let words =
                if let list = wholeList(text) { try values.parts(of: list) } else { [try values.fill(text, in: place)] }
            for word in words { try budget.spend(on: word) }
            filled += words
        }
        return filled
    }

    /// Returns the list if the text is nothing but its placeholder, such as `{{ list.members }}`, and the list has no `join`.
    private func wholeList(_ text: String) -> NodeList? {
        guard text.hasPrefix("{{"), text.hasSuffix("}}") else { return nil }
        let name = Self.trimmed(text.dropFirst(2).dropLast(2))
        guard name.hasPrefix("list."), let list = lists[String(name.dropFirst(5))] else { return nil }
        return list.separator == nil ? list : nil
    }

    /// Returns the value of a placeholder.
    func text(for placeholder: String) throws(TemplateError) -> String {
        if place == .cluster, !placeholder.hasPrefix("list.") {
            throw TemplateError(
                "hooks.setup runs once for all nodes, so it cannot use {{\(placeholder.abridged)}}; "
                    + "put that into a list, and write {{list.NAME}}"
            )
        }
        if let number = try number(placeholder) { return String(number) }
        switch placeholder {
        case "name": return node.folderName
        case "host": return node.host
        case "role": if let role = node.role { return role.name }
        case "id":
            guard let id = node.id.placeholderValue else { break }
            if isInScript, let objection = PrintedID.objection(toScriptWith: id) { throw TemplateError(objection) }
            return id
        case "address": return node.address
        case "known_peers" where place != .list: return NodeList().joined(knownNodes.map(\.address))
        default: break
        }
        if placeholder.hasPrefix("list."), place != .list { return try list(String(placeholder.dropFirst(5))) }
        if placeholder.hasPrefix("env."), place == .anywhere { return try variable(String(placeholder.dropFirst(4))) }
        throw unknown(placeholder)
    }

    // MARK: Numbers

    /// Returns the value of a placeholder such as `port`, `port.client` or `number - 1`; nil for one that is not a number.
    private func number(_ placeholder: String) throws(TemplateError) -> Int? {
        if let index = node.role?.index, let numbers = Progression("{{\(placeholder)}}") { return numbers[index] }
        guard let sign = placeholder.firstIndex(where: { $0 == "+" || $0 == "-" }) else {
            return try number(named: placeholder)
        }
        let name = Self.trimmed(placeholder[..<sign])
        let digits = Self.trimmed(placeholder[placeholder.index(after: sign)...])
        guard let number = try number(named: name) else {
            // Look the name up first, so that an unknown name is reported as unknown.
            _ = try text(for: name)
            throw TemplateError("{{\(placeholder.abridged)}}: '+' and '-' work only with ports and numbers")
        }
        guard digits.allSatisfy(\.isNumber), let shift = Int(digits), shift <= ConfigLimits.port else {
            throw TemplateError("{{\(placeholder.abridged)}}: expected a whole number after '\(placeholder[sign])'")
        }
        return placeholder[sign] == "+" ? number + shift : number - shift
    }

    private func number(named name: String) throws(TemplateError) -> Int? {
        if name == "port" { return node.port }
        if name == "number" { return node.name.number }
        if name == "index" { return node.role?.index }
        guard name.hasPrefix("port.") else { return nil }
        if let named = node.namedPorts.first(where: { "port.\($0.name)" == name }) { return named.port }
        let ports = node.namedPorts.map { "port.\($0.name)" }
        let owner = node.role.map { "of the role \($0.name)" } ?? "in worker.ports"
        let suitsOtherRole = node.role != nil && place == .list && NearestName.find(name, in: ports) == nil
        let remedy =
            suitsOtherRole
            ? "; use `role` to limit the list to a role that has this port" : NearestName.advice(name, in: ports)
        throw TemplateError("{{\(name.abridged)}} is not a port \(owner)" + remedy)
    }

    private static func trimmed(_ text: Substring) -> String {
        text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    // MARK: Lists and variables

    private var knownNodes: [NodeSettings] { known.compactMap { name in nodes.first { $0.name == name } } }

    private func list(_ name: String) throws(TemplateError) -> String {
        guard let list = lists[name] else {
            let advice = NearestName.advice("list." + name, in: lists.keys.sorted().map { "list." + $0 })
            throw TemplateError("{{list.\(name.abridged)}} is not defined under `lists`" + advice)
        }
        return list.joined(try parts(of: list))
    }

    /// Returns the text of each node in a list.
    private func parts(of list: NodeList) throws(TemplateError) -> [String] {
        let own = place == .cluster ? nil : node.name
        let members =
            switch list.members {
            case .all: nodes
            case .others: nodes.filter { $0.name != own }
            case .known: knownNodes.filter { $0.name != own }
            case .earlier: nodes.filter { member in own.map { member.name < $0 } ?? true }
            }
        // The list skips members that lack one of its ports. That happens while nodes run with different files.
        let ports =
            node.role == nil
            ? [] : TemplateRenderer.placeholders(in: list.each, values: self).filter { $0.hasPrefix("port.") }
        let names = ports.map { String($0.dropFirst("port.".count).prefix { !" +-".contains($0) }) }
        var parts: [String] = []
        let budget = ExpansionBudget.forPlaceholders()
        // A node may restart while an added one still runs its hook `init`, and must not get a part with an empty id.
        for member in members where list.includes(member) && !(member.awaitsID && usesIDs(list.each, in: .list)) {
            guard names.allSatisfy(member.worker.ports.contains) else { continue }
            let values = TemplateValues(node: member, nodes: [], known: [], isInScript: isInScript)
            let part = try values.fill(list.each, in: .list)
            try budget.spend(on: part)
            try budget.spend(on: list.separator ?? "")
            parts.append(part)
        }
        return parts
    }

    private func variable(_ name: String) throws(TemplateError) -> String {
        if let value = node.environment[name] { return try fill(value, in: .variable) }
        throw TemplateError(
            "{{env.\(name.abridged)}} has no value, because that variable is set neither in worker.env nor in "
                + "overrides.\(node.name).env"
                + NearestName.advice("env." + name, in: node.environment.keys.sorted().map { "env." + $0 })
        )
    }

    // MARK: Errors

    /// The placeholders that can be used in a place.
    private var names: [String] {
        let own =
            ["port", "port.X", "name", "number", "host", "address"] + (node.id == .unused ? [] : ["id"])
            + (node.role == nil ? [] : ["role", "index"])
        return switch place {
        case .list: own
        case .cluster: ["list.X"]
        case .variable: own + ["known_peers", "list.X"]
        case .anywhere: own + ["known_peers", "list.X", "env.X"]
        }
    }

    private func unknown(_ name: String) -> TemplateError {
        if name == "id" {
            return TemplateError(
                "{{id}} stands for the id that the hook `init` prints, but this node has no such hook; add hooks.init "
                    + "with a command that prints the node's id, or write {{name}} for the node's name"
            )
        }
        if name == "index" {
            return TemplateError(
                "{{index}} stands for a node's position within its role, but this cluster has no `roles`; "
                    + "write {{number}} for the node's number in the cluster"
            )
        }
        let isKnownElsewhere = name == "known_peers" || name.hasPrefix("list.") || name.hasPrefix("env.")
        guard isKnownElsewhere else {
            return TemplateError(
                "unknown placeholder {{\(name.abridged)}}" + NearestName.advice(name, in: names)
                    + " (if you did not mean a placeholder, write '{{{{' to get the text '{{')"
            )
        }
        let here =
            place == .list ? "a list can contain neither lists nor variables" : "a variable cannot contain variables"
        return TemplateError("{{\(name.abridged)}} cannot be used here: \(here)")
    }
}

extension NodeSettings {
    /// Returns these settings with the placeholders in the commands and the environment replaced.
    ///
    /// - Parameter nodes: all nodes of the cluster by number, including this one. Evaluated only if there is a placeholder.
    package func filled(among nodes: @autoclosure () -> [NodeSettings]) throws(TemplateError) -> NodeSettings {
        let texts = [worker.command, validator ?? [], Array(environment.values)]
        guard texts.joined().contains(where: { $0.contains("{{") }) else { return self }
        let values = values(among: nodes())
        var filled = self
        filled.worker.command = try values.fill(worker.command)
        if let validator { filled.mesh.validator = try values.fill(validator) }
        let budget = ExpansionBudget.forPlaceholders()
        for (name, text) in environment {
            let value = try values.fill(text, in: .variable)
            try budget.spend(on: value)
            filled.worker.environment[name] = value
        }
        return filled
    }

    /// Returns the values of the placeholders in the node's texts.
    ///
    /// - Parameter nodes: all nodes of the cluster by number, including this one.
    package func values(among nodes: [NodeSettings]) -> TemplateValues {
        // The search is lazy because it runs once for each node, and usually ends within the first three nodes.
        let reachable = nodes.lazy.filter(\.canBeKnownPeer).map(\.name)
        return TemplateValues(node: self, nodes: nodes, known: mesh.knownNodes(of: name, reachable: reachable))
    }
}

extension TemplateError {
    /// An error in a placeholder. ``TemplateRenderer`` adds the place.
    package init(_ message: String) {
        self.init(file: "", message: message)
    }
}
