import Basics
import ClusterConfig
import ControlAPI
import Posix

extension ClusterPlan {
    private static let limitInBytes = 1 << 20

    /// Loads cluster.yaml.
    ///
    /// If there is none, but a node-1 of the user's own whose program is recognised, the plan is to run that. Otherwise
    /// the defaults hold.
    /// - Throws: ``ControlAPI/APIError/Code/configuration`` with file, line and column of every error.
    package static func load(
        _ layout: Layout,
        variables: [String: String] = CurrentProcess.environment(),
        deferring deferred: DeferredVariables? = nil
    ) throws(APIError) -> ClusterPlan {
        guard let bytes = try read(layout) else {
            return OriginalNode(layout).flatMap { $0.command == nil ? nil : $0.plan } ?? ClusterPlan()
        }
        let file = layout.configName
        let plan = try parse(bytes, layout, variables, ClusterPlan(), deferred)
        guard plan.roles.isEmpty, let node = OriginalNode(layout) else { return plan }
        // A file that only sets something else, such as `ui`, does not turn the user's node off.
        let namesNoOther =
            plan.template == .usual && (try? FileInfo(at: layout.path(of: TemplatePlan.usualFolder))) == nil
        guard plan.original != nil || namesNoOther && node.command != nil else { return plan }
        // The keys that the file omits follow from the node.
        let own = try parse(bytes, layout, variables, node.plan, deferred)
        try node.check(own, file: file)
        return own
    }

    /// Returns the configuration file, or nil if there is none and the user named none.
    private static func read(_ layout: Layout) throws(APIError) -> [UInt8]? {
        let path = layout.configFile
        return try withAPIError(.configuration, "cannot read the configuration") { () throws -> [UInt8]? in
            // A dangling symbolic link counts as a file, so that reading it reports the error.
            let isThere = try FileInfo.ifExists(at: path) != nil
            return isThere || layout.file != nil ? try File.read(path, limitInBytes: limitInBytes) : nil
        }
    }

    private static func parse(
        _ bytes: [UInt8],
        _ layout: Layout,
        _ variables: [String: String],
        _ defaults: ClusterPlan,
        _ deferred: DeferredVariables?
    )
        throws(APIError) -> ClusterPlan
    {
        do {
            return try ClusterPlan.parse(
                bytes.span,
                file: layout.configName,
                variables: variables,
                defaults: defaults,
                deferring: deferred
            ) { path in
                Result { try File.read(layout.path(of: path), limitInBytes: DotEnv.limitInBytes) }
            }
        } catch {
            throw APIError(.configuration, "\(error.explained(by: bytes))")
        }
    }
}

extension Layout {
    /// Whether the configuration file may have the key `keep_data`, even misspelt. This works for a file with an error, too.
    package var mentionsKeptData: Bool {
        guard let bytes = try? File.read(configFile, limitInBytes: 16 << 20) else { return false }
        let lines = TextDecoder.decode(bytes).split(separator: UInt8(ascii: "\n")).filter { line in
            line.first { $0 != UInt8(ascii: " ") } != UInt8(ascii: "#")
        }
        return lines.contains { line in
            line.indices.contains { line[$0...].starts(with: "keep_data".utf8) } || Self.hasMisspeltKeepData(line)
        }
    }

    /// Returns whether a line has a key for which the parser would ask "did you mean keep_data?".
    private static func hasMisspeltKeepData(_ line: ArraySlice<UInt8>) -> Bool {
        let phrases = String(decoding: line, as: UTF8.self).split { ":,{}=\"'".contains($0) }
            .map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }.filter { !$0.isEmpty }
        return zip(phrases, phrases.dropFirst() + [""]).contains { key, value in
            // The valid key `logs.keep` is similar too, but it takes a number.
            let isKeyOfLogs = key == "keep" && value.first?.isNumber == true
            return !isKeyOfLogs && NearestName.find(key, in: ["keep_data"]) != nil
        }
    }

    /// The advice that deletes all nodes of the recorded cluster.
    package var deletion: Advice {
        let isMarked = (try? StateFile.load(self))?.nodes.contains(where: \.isMarked) == true
        return .down(withMarkedData: isMarked || mentionsKeptData)
    }
}
