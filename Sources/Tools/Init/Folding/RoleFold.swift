import Basics
import ClusterConfig
import YAML

/// Merges the roles of a family's services into one.
struct RoleFold {
    /// These keys of Compose end up in gaps, which the user has to fill alike for all nodes of a role.
    private static let untranslatedKeys = ["build", "volumes", "secrets", "configs"]
    /// The keys whose values may have lists.
    private static let keysWithLists = ["command", "env"]

    private let members: [ComposeRole]
    private let draft: Draft
    private let name: String
    private var patterns: TextPattern

    /// - Parameter seedCount: 1 if the first service stays a role of its own, otherwise 0.
    init(_ family: ServiceFamily, seedCount: Int, in draft: Draft) {
        self.draft = draft
        members = Array(family.members.dropFirst(seedCount))
        let taken = draft.roles.map(\.name)
        name = Draft.roleNames(for: taken + [family.stem + (taken.contains(family.stem) ? "s" : "")])[taken.count]
        let shared = family.members[0].identity.intersection(family.members[1].identity)
        let identities = family.members.map { $0.identity.subtracting(shared) }
        patterns = TextPattern(role: name, identities: identities, seedCount: seedCount, lists: draft.lists)
    }

    private var oldNames: [String] { members.map(\.service.role) }

    /// Whether `start: in turn` keeps the order among the services. A readiness check may need the later nodes, and
    /// would then wait for ever.
    private var startsInTurn: Bool {
        let awaited = oldNames.map { (draft[$0]["after"]?.texts ?? []).compactMap(oldNames.firstIndex) }
        return !awaited.joined().isEmpty
            && awaited.enumerated().allSatisfy { own, others in others.allSatisfy { $0 < own } }
            && draft.roles.allSatisfy { $0.section["health"]?.entries == nil }
    }

    /// Returns the draft with the new role in the place of the first service.
    consuming func folded() throws(FoldObstacle) -> Draft {
        try compareUntranslatedKeys()
        let role = try mergedSection()
        var result = draft
        result.roles = []
        for (other, section) in draft.roles {
            if other == oldNames[0] { result.roles.append((name, role)) }
            if !oldNames.contains(other) { result.roles.append((other, adapted(section))) }
        }
        result.lists = patterns.lists
        if startsInTurn, result.top["mesh"] == nil {
            result.top.set("mesh", "{start: in turn}", comment: "the nodes of \(name) depend on earlier ones")
        }
        shareDotEnvIfListsNeedIt(in: &result)
        try FoldCheck(role: name, services: members.map(\.service), source: members[0].source).compare(
            result,
            with: draft
        )
        return result
    }

    /// Lists stand outside the roles, so they see only the variables of an `env_file` under `worker`.
    private func shareDotEnvIfListsNeedIt(in result: inout Draft) {
        let (source, variables) = (members[0].source, members[0].file.variables)
        let names = result.lists.flatMap { ShellLexer.Dialect.draft.references(in: $0.list.each) }.map(\.name)
        guard names.contains(where: { variables.values[$0] != nil }) else { return }
        result.sharedVariableFile = source.rebased(source.dotEnvPath)
    }

    private func compareUntranslatedKeys() throws(FoldObstacle) {
        let images = members.map {
            $0.service["build"] == nil ? $0.service["image"]?.value.quotation : $0.dockerfile.base
        }
        if Set(images).count > 1 { throw obstacle("the image", images) }
        for key in Self.untranslatedKeys {
            let texts = members.map { $0.service[key]?.value.quotation }
            if NumberedText.pattern(of: texts.map { NumberedText($0 ?? "") }) == nil {
                throw obstacle("`\(key)`", texts)
            }
        }
        // Only the mounts may differ from node to node. An added node has to find the code of its role.
        let copies = members.map { member in
            member.disk.copies.map { member.source.rebased($0.source) }.joined(separator: ", ")
        }
        if Set(copies).count > 1 { throw obstacle("the source of the files", copies) }
        for dependency in members.flatMap(\.service.dependencies) where dependency.value == "service_healthy" {
            guard members.contains(where: { $0.service.name == dependency.name }) else { continue }
            throw FoldObstacle("`depends_on` waits until \(dependency.name) is healthy")
        }
    }

    private mutating func mergedSection() throws(FoldObstacle) -> Draft.Section {
        let sections = members.map { member in
            var section = draft[member.service.role]
            if section["hostname"] == nil { section.set("hostname", text: member.service.name) }
            return section
        }
        var role = Draft.Section()
        role.set("nodes", "\(members.count)", comment: ReadableText.few(members.map(\.service.name)))
        for key in sections.flatMap({ $0.settings.map(\.key) }).distinct where key != "after" {
            let comment = sections[0].settings.first { $0.key == key }?.comment
            var value = try merge(sections.map { $0[key] }, under: key, hasLists: Self.keysWithLists.contains(key))
            if key == "publish" { value = .list(value.texts.map(Self.withPlainOuterPort)) }
            role.settings.append(Draft.Setting(key: key, value: value, comment: comment))
        }
        let earlier = sections.flatMap { $0["after"]?.texts ?? [] }.distinct
        role.set("after", list: earlier.filter { !oldNames.contains($0) })
        if earlier.contains(where: oldNames.contains), !startsInTurn {
            role.addGap(
                "the services depend on each other, but their nodes start at the same time: "
                    + "check that the program retries a failed connection"
            )
        }
        if role["directory"]?.texts.first?.contains("{{") == false {
            role.addComment("All nodes have the same `directory`, and see the files that the others write there.")
        }
        mergeRemarks(of: sections, into: &role)
        return role
    }

    private mutating func merge(_ values: [Draft.Value?], under key: String, hasLists: Bool) throws(FoldObstacle)
        -> Draft.Value
    {
        if values.contains(where: { $0?.entries != nil }) {
            var entries: [Draft.Setting] = []
            for inner in values.flatMap({ $0?.entries?.map(\.key) ?? [] }).distinct {
                let all = values.map { $0?.entries?.first { $0.key == inner }?.value }
                entries.append(
                    Draft.Setting(key: inner, value: try merge(all, under: "\(key).\(inner)", hasLists: hasLists))
                )
            }
            return .mapping(entries)
        }
        let texts = values.map { $0?.texts.joined(separator: String(TextPattern.wordBreak)) ?? "" }
        let pattern = hasLists ? patterns.pattern(of: texts) : NumberedText.pattern(of: texts.map(NumberedText.init))
        if let pattern, let first = values[0], !values.contains(nil) {
            if pattern == texts[0], values.allSatisfy({ $0 == first }) { return first }
            if key != "env_file", !values.contains(.inherited) { return first.with(pattern) }
        }
        // Quote only the first word of a command that is in the way.
        let words = (0..<(values.compactMap { $0?.texts.count }.max() ?? 0)).map { index in
            values.map { $0?.texts.dropFirst(index).first }
        }
        let differing = words.first { patterns.pattern(of: $0.map { $0 ?? "" }) == nil }
        throw obstacle("`\(key)`", differing ?? values.map { $0?.texts.joined(separator: " ") })
    }

    private func obstacle(_ subject: String, _ texts: [String?]) -> FoldObstacle {
        // The examples end with the first service that does not continue the earlier ones.
        let numbered = texts.map { NumberedText($0 ?? "") }
        let last = texts.indices.dropFirst(2).first { NumberedText.pattern(of: Array(numbered[...$0])) == nil } ?? 1
        let examples = (0...last).suffix(3).map { index in
            "\(texts[index].map { "`\($0.truncated(to: 80))`" } ?? "nothing") in \(members[index].service.name)"
        }
        return FoldObstacle("\(subject) has \(ReadableText.list(examples))")
    }

    /// Writes `8001:80` for `{{index + 8000}}:80`, because `publish` counts up by itself.
    private static func withPlainOuterPort(_ entry: String) -> String {
        let outer = entry.prefix { $0 != ":" }
        return Progression(outer).flatMap { $0.step == 1 ? "\($0.first)\(entry[outer.endIndex...])" : nil } ?? entry
    }

    /// Keeps one of the comments, and one of the gaps, that differ only in their numbers.
    private func mergeRemarks(of sections: [Draft.Section], into role: inout Draft.Section) {
        func merged<Remark>(_ remarks: KeyPath<Draft.Section, [Remark]>, by text: (Remark) -> String) -> [Remark] {
            sections.reduce([]) { kept, section in
                let known = Set(kept.map { NumberedText(text($0)).literals })
                return kept + section[keyPath: remarks].filter { !known.contains(NumberedText(text($0)).literals) }
            }
        }
        // A comment that compares a service with the first one says nothing about the role.
        let comparisons = sections.flatMap(\.comments).filter { $0.comparedService == members[0].service.name }
        for comment in merged(\.comments, by: \.text) where !comparisons.contains(where: { $0.text == comment.text }) {
            role.addComment(comment.text)
        }
        for gap in merged(\.gaps, by: \.text) {
            let hint =
                "; the number differs from node to node, so write {{index}} in its place, as in data{{index}} for data1"
            let needsHint = Self.hasOtherNumber(gap, thanIn: sections[1])
            role.addGap(gap.advice + (needsHint ? hint : ""), quoting: gap.quotation)
        }
    }

    /// Returns whether another service gets the same advice on a setting, but with another number in it.
    private static func hasOtherNumber(_ gap: Draft.Gap, thanIn other: Draft.Section) -> Bool {
        guard gap.quotation != nil else { return false }
        let otherAdvice = other.gaps.filter { $0.quotation != nil }.map(\.advice)
        if otherAdvice.contains(gap.advice) { return false }
        return otherAdvice.contains { NumberedText($0).literals == NumberedText(gap.advice).literals }
    }

    /// Returns another role with the new role in its `after`, and with a list wherever it names all of the services.
    private mutating func adapted(_ other: Draft.Section) -> Draft.Section {
        var section = other
        for (index, setting) in other.settings.enumerated() {
            if setting.key == "after" {
                section.settings[index].value = .list(
                    setting.value.texts.map { oldNames.contains($0) ? name : $0 }.distinct
                )
            } else if Self.keysWithLists.contains(setting.key) {
                // A single text always has a pattern.
                section.settings[index].value =
                    (try? merge([setting.value], under: setting.key, hasLists: true)) ?? setting.value
            }
        }
        return section
    }
}

extension Draft.Value {
    /// Returns a value of the same kind with the words of a pattern.
    fileprivate func with(_ pattern: String) -> Self {
        guard case .list = self else { return .text(pattern) }
        return .list(pattern.split(separator: TextPattern.wordBreak, omittingEmptySubsequences: false).map(String.init))
    }
}
