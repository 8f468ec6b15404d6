import Basics
import ClusterConfig
import ControlAPI
import Posix

extension TemplateListing {
    static func requireFolder(_ name: String, in layout: Layout) throws(APIError) {
        let root = layout.path(of: name)
        let info = try withAPIError(.configuration, "cannot read the template `\(name)`") {
            try FileInfo.ifExists(at: root, followingLinks: true)
        }
        if info?.kind == .folder { return }
        let what = info == nil ? "no such folder" : "not a folder"
        let advice =
            name == TemplatePlan.usualFolder ? "create one with: supervisor init" : "correct `template` in cluster.yaml"
        throw APIError(.configuration, "cannot read the template `\(name)`: \(what) at \(root); \(advice)")
    }

    func requireSources() throws(APIError) {
        // The last stage of a Dockerfile may have only some of the files.
        guard origin != .image, let missing = missingSources.first else { return }
        throw APIError(
            .configuration,
            "`template` copies `\(missing)`, which does not exist; create or build it, or delete its entry from `template`"
        )
    }

    func requireSizeWithinLimit(_ plan: TemplatePlan) throws(APIError) {
        guard files.reduce(0, { $0 + ($1.value.original?.sizeInBytes ?? 0) }) > Self.maxBytes else { return }
        throw tooLarge(plan, "\(Self.maxBytes >> 20) MiB", weight: \.sizeInBytes)
    }

    /// Throws if an entry leads into a link. Its files would be written into the user's project.
    func requireNothingBehindLinks(in entries: [TemplateEntry]) throws(APIError) {
        var links: [String] = []
        for case .link(_, let target) in entries { links.append(target) }
        for (index, link) in links.enumerated() {
            guard let other = (files.paths + links[(index + 1)...]).filter({ $0.isWithin(link) }).min() else {
                continue
            }
            throw APIError(
                .configuration,
                "two entries of `template` conflict. One creates the symbolic link `\(link)`, and the other "
                    + "creates `\(other)` \(other == link ? "in the same place" : "inside that link"). "
                    + "Change one of them"
            )
        }
    }

    /// Returns the error for a template that exceeds a limit. It names the part that contributes the most.
    func tooLarge(_ plan: TemplatePlan, _ limit: String, weight: (NodeFile.Original) -> Int64) -> APIError {
        var totals: [Substring: Int64] = [:]
        for (path, file) in files { totals[path.prefix { $0 != "/" }, default: 0] += file.original.map(weight) ?? 0 }
        let largest = totals.max { $0.value < $1.value }?.key ?? ""
        if let name = plan.folder {
            return APIError(.configuration, "\(name)/\(largest): the template has more than \(limit)")
        }
        return APIError(
            .configuration,
            "`template` copies more than \(limit) for each node, and most of that is in `\(largest)`\n"
                + "If the nodes do not need it, add \"!\(largest)\" to `template`, which stops the copying\n"
                + "If they only read it, give each node a link instead of a copy. "
                + "To do so, add two entries to `template`: \"!\(largest)\" and \"\(largest):\(largest):link\""
        )
    }

    func problem(_ path: String, _ search: TemplateSearch, _ problem: String) -> APIError {
        let name = search.layout.name(of: path)
        let advice = search.isInProject ? "; if the nodes do not need it, add \"!./\(name)\" to the list" : ""
        return APIError(.configuration, "`template` cannot copy `\(name)`: \(problem)\(advice)")
    }

    func reading<Value>(_ path: String, _ search: TemplateSearch, _ work: @autoclosure () throws -> Value)
        throws(APIError) -> Value
    {
        do {
            return try work()
        } catch {
            throw problem(path, search, "\(error)")
        }
    }
}
