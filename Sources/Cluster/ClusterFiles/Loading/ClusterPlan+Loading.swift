import Basics
import ClusterConfig
import ControlAPI
import Posix

extension ClusterPlan {
    private static let limitInBytes = 1 << 20

    /// Loads cluster.yaml for the cluster in its directory, with ``Layout/clusterVariables()``.
    package static func load(_ layout: Layout) throws(APIError) -> ClusterPlan {
        let shell = CurrentProcess.environment()
        // The state file is large, and most files need none of its variables. The second attempt reports any error.
        if let plan = try? load(layout, variables: shell), plan.variableNames.allSatisfy({ shell[$0] != nil }) {
            return plan
        }
        return try load(layout, variables: layout.clusterVariables())
    }

    /// Loads cluster.yaml with these variables only.
    ///
    /// If there is none, but a node-1 of the user's own whose program is recognised, the plan is to run that. Otherwise
    /// the defaults hold.
    /// - Throws: ``ControlAPI/APIError/Code/configuration`` with file, line and column of every error.
    package static func load(
        _ layout: Layout,
        variables: [String: String],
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
    /// Returns the variables of this process, and those that it lacks from the start of the cluster in this directory.
    package func clusterVariables() -> [String: String] {
        let shell = CurrentProcess.environment()
        // A damaged state file is reported by the daemon, and `up --recover` has to read cluster.yaml in spite of it.
        return (try? StateFile.load(self))?.variables(under: shell) ?? shell
    }

    /// The advice that deletes all nodes of the recorded cluster.
    package var deletion: Advice {
        let isMarked = (try? StateFile.load(self))?.nodes.contains(where: \.isMarked) == true
        return .down(withMarkedData: isMarked)
    }
}
