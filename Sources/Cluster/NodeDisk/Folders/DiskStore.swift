import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Planning
import Posix
import Supervision

/// The ``NodeStore`` in the cluster's directory.
package final class DiskStore: NodeStore {
    /// The number of the user's own node that is the template; nil if there is none.
    private var original: NodeName? { applied.current.plan.original }
    let layout: Layout
    let copy: CopyCleaner?
    let templates: Templates
    let folders: NodeFolders
    let maker: NodeFolderMaker
    private let applied: AppliedConfiguration
    private let sync: FolderSync
    /// The user's clones that the latest survey has found.
    private var clones: [NodeName: HandMadeClone] = [:]
    private var compared = ComparedFolders()
    private var hasHadFile: Bool

    package init(
        _ layout: Layout,
        _ applied: AppliedConfiguration,
        _ templates: Templates,
        _ sync: FolderSync,
        copy: CopyCleaner?
    ) {
        self.applied = applied
        self.layout = layout
        hasHadFile = (try? FileInfo(at: layout.configFile)) != nil
        self.copy = copy
        folders = NodeFolders(layout: layout)
        maker = NodeFolderMaker(layout: layout, templates: templates)
        self.templates = templates
        self.sync = sync
    }

    /// A copy ends with its command, so nothing in it has to survive a power cut.
    func bringToDisk(_ names: [NodeName]) {
        if copy == nil { sync.add(names.map(layout.nodePath)) }
    }

    package func loadPlan(variables: [String: String]) throws(APIError) -> ClusterPlan {
        let hasFile = (try? FileInfo(at: layout.configFile)) != nil
        // A checkout of another branch must not give the nodes the default settings.
        guard hasFile || !hasHadFile else {
            throw APIError(
                .configuration,
                "\(layout.configFile) is gone; put it back, or create an empty one to use the defaults"
            )
        }
        hasHadFile = hasFile
        return try ClusterPlan.load(layout, variables: variables)
    }

    // MARK: New folders

    package func survey(besides known: Set<NodeName>, by plan: ClusterPlan) throws(APIError) -> FolderSurvey {
        try reloadTemplates(of: plan, for: nil)
        guard access(layout.directory, W_OK | X_OK) == 0 else {
            throw APIError(.internalError, "cannot create nodes here: \(SystemCallError("write to", layout.directory))")
        }
        let names = try withAPIError(.internalError, "cannot read the cluster's directory") {
            try layout.nodesWithFolders()
        }
        let unknown = names.filter { !known.contains($0) && $0 != plan.original }
        let family = plan.original.map { (unknown + [$0]).sorted().map(plan.node) }
        var survey = FolderSurvey()
        if !unknown.isEmpty { survey.advice = OriginalNode.advice(in: layout) }
        clones = [:]
        for node in unknown.map(plan.node) {
            survey.entries[node.name] = try examine(folderOf: node, asCloneAmong: family)
            guard case .kept = survey.entries[node.name] else { continue }
            survey.keptRoles[node.name] = FolderIdentity.role(in: layout.nodePath(node.name))
        }
        return survey
    }

    /// - Parameter family: the user's node-1 and its possible clones; nil if that is not the template.
    private func examine(folderOf node: NodeSettings, asCloneAmong family: [NodeSettings]?) throws(APIError)
        -> FolderSurvey.Entry
    {
        let path = layout.nodePath(node.name)
        let origin = FolderOrigin(of: path)
        if origin == .kept { return .kept }
        guard let family else { return .foreign(isUsers: origin == .user) }
        let clone = HandMadeClone(folder: path, port: node.port, files: try templates.files(of: node, among: family))
        do {
            if let obstacle = try clone.obstacle() { return .foreign(isUsers: origin == .user, obstacle: obstacle) }
        } catch {
            return .foreign(isUsers: origin == .user, obstacle: "\(error)")
        }
        clones[node.name] = clone
        return .clone
    }

    package func createFolders(
        for plan: NewNodes,
        by cluster: ClusterPlan,
        record: ([NewFolder]) throws(SystemCallError) -> Void
    )
        throws(APIError)
    {
        compared.forgetDetails()
        // After `add`, the earlier cluster.yaml may stay in force.
        let rotatedLogs = max(cluster.logs.keep, applied.current.plan.logs.keep)
        let new = try maker.makeFolders(
            for: plan,
            by: cluster,
            clones: clones,
            rotatedLogs: rotatedLogs,
            record: record
        )
        for folder in new {
            let name = folder.node.settings.name
            compared.forget(name)
            if folder.isFromTemplate {
                compared.note(FileChanges(), of: name, revision: templates.revision, plan: cluster)
            }
        }
        bringToDisk(new.filter { $0.isFromTemplate || !$0.addedFiles.isEmpty }.map(\.node.name))
    }

    // MARK: Existing folders

    package func reloadTemplate(_ template: TemplatePlan, for interest: TemplateFolder.Interest?) throws(APIError) {
        // A start looks at the folders again, since the user may have deleted a copy that was in the way.
        if interest != .sources { compared.forgetDetails() }
        try templates.reload(template, for: interest)
    }

    package func pathsInProject(of template: TemplatePlan) -> [String] {
        // A template that cannot be read has been reported when it was reloaded.
        template.folder == nil ? (try? templates.named(template))?.pathsInProject ?? [] : []
    }

    package func takeOmissions() -> [String] { templates.takeOmissions() }

    package func changedFiles(
        of node: StoredNode,
        among all: @autoclosure () -> [NodeSettings],
        in plan: ClusterPlan,
        detail: FileChanges.Detail
    )
        throws(APIError) -> FileChanges
    {
        let name = node.settings.name
        if name == original { return FileChanges() }
        if let known = compared.changes(of: name, revision: templates.revision, plan: plan, detail: detail) {
            return known
        }
        let files = try templates.files(of: node.settings, among: all())
        let template = try templates.named(node.settings.template)
        let rules = FileChanges.Rules(
            isClone: original != nil,
            isFromProject: template.plan.folder == nil,
            // A node that awaits its id lacks the files with ids, and the user's own clones lose nothing.
            deletes: !node.settings.awaitsID && node.folder != .original
                && (template.listing != nil || template.plan == .empty)
        )
        let changes = try withAPIError(.internalError, "cannot compare \(node: node.name) with the template") {
            () throws -> FileChanges in
            // If the folder is missing, starting the node reports that.
            guard try folders.isOurs(node.name, node.folder) else { return FileChanges() }
            return try FileChanges(in: layout.nodePath(node.name), to: files, rules) {
                try templates.files(of: node.settings, among: compared.members(of: $0, in: plan))
            }
        }
        compared.note(changes, of: name, revision: templates.revision, plan: plan)
        return changes
    }

    package func forgetComparison(of node: StoredNode) { compared.forget(node.settings.name) }

    package func install(_ changes: FileChanges, in node: StoredNode) throws(APIError) {
        if changes.isEmpty { return }
        compared.forget(node.settings.name)
        try withAPIError(.internalError, "cannot copy the template's changes to \(node: node.name)") {
            try changes.apply(to: layout.nodePath(node.name))
        }
        bringToDisk([node.name])
    }

    package func requireOwnFolders(of nodes: [StoredNode]) throws(APIError) {
        for node in nodes {
            let isOurs = try withAPIError(.internalError, "cannot reset the cluster") {
                try folders.isOurs(node.name, node.folder)
            }
            if isOurs, node.folder != .original { continue }
            throw APIError(
                .conflict,
                "a reset would empty \(layout.nodePath(node.name)), which the supervisor did not make"
            )
        }
    }

    package func renew(_ node: StoredNode, among all: [NodeSettings]) throws(APIError) {
        compared.forget(node.settings.name)
        let files = try templates.files(of: node.settings, among: all)
        try withAPIError(.internalError, "cannot reset the cluster") {
            let record = initRecord(of: node.name)
            if node.settings.id == .unused {
                try maker.refill(node.name, with: files) { $0 == NodeTemplate.initRecord }
                return try record.restoreFiles()
            }
            // Only mark a node that has an id; `complete` refills its folder later. Otherwise a crash here could leave
            // an id whose key files are gone.
            if try record.read() == nil {
                try maker.refill(node.name, with: files + [InitRecord.empty])
            } else {
                try record.move(to: .reset)
            }
        }
        bringToDisk([node.name])
    }

    package func wipe(_ node: StoredNode, among all: [NodeSettings]) throws(APIError) {
        try reloadTemplate(node.settings.template, for: .edits)
        let files = try templates.files(of: node.settings, among: all)
        try withAPIError(.internalError, "cannot wipe \(node: node.name)") {
            try maker.refill(node.name, with: files) { NodeTemplate.isLog($0) || $0 == NodeTemplate.initRecord }
            try initRecord(of: node.name).restoreFiles()
            guard case .known = node.settings.id else { return }
            try InstalledFiles.install(
                templates.withIDs(files, of: node.settings, among: all),
                in: layout.nodePath(node.name)
            )
        }
    }

    package func reclaimFolders(upTo size: Int, besides known: Set<NodeName>) throws(SystemCallError) -> [NodeName:
        FolderIdentity]
    {
        var found: [NodeName: FolderIdentity] = [:]
        for name in try layout.nodesWithFolders() where !known.contains(name) {
            guard let folder = try FolderIdentity.read(in: layout.nodePath(name)) else { continue }
            if name.number > size { _ = try folders.delete(name, folder) } else { found[name] = folder }
        }
        return found
    }

    package func recover(_ node: StoredNode) throws(SystemCallError) -> Bool {
        if try !folders.isOurs(node.name, node.folder) {
            guard try folders.isUnfinished(node.name, node.folder) else { return false }
            // The daemon was killed after recording the folder and before moving it into place.
            try maker.moveIntoPlace(node.name)
        }
        return true
    }

    package func movePort(of node: StoredNode, from old: Int, to new: Int) throws(SystemCallError) {
        guard old != new, node.folder != .original else { return }
        let (folder, name) = (layout.nodePath(node.name), NodeTemplate.settingsFile)
        guard var file = try DotEnv.file(in: folder, withPortMovedFrom: old, to: new) else { return }
        let installed = InstalledFiles(in: folder)
        file.record = installed.files[name]
        // The new port must not count as a change by the user.
        if try installed.mayReplace(name, in: folder) { file.record?.content = Fingerprint(of: file.contents) }
        try InstalledFiles.install([file], in: folder)
        compared.forget(node.settings.name)
    }

    package func repairRecords(of nodes: [StoredNode]) -> Set<NodeName> {
        let all = nodes.map(\.settings)
        var unfinished: Set<NodeName> = []
        for node in nodes where node.settings.name != original {
            let folder = layout.nodePath(node.name)
            var installed = InstalledFiles(in: folder)
            DaemonLog.noting { try installed.removeTemporaryFiles(in: folder) }
            if installed.isUnfinished { unfinished.insert(node.settings.name) }
            if installed.roster != nil { continue }
            DaemonLog.noting {
                let files = try templates.files(of: node.settings, among: all)
                // The first release has recorded nothing, and the others neither `.env` nor the roster.
                let isUnrecorded = !InstalledFiles.exist(in: folder)
                for file in files where isUnrecorded || file.path == NodeTemplate.settingsFile {
                    let isAsMade = try installed.mayReplace(file.path, in: folder, by: file.record?.content)
                    if isUnrecorded || isAsMade || node.folder == .original { installed.files[file.path] = file.record }
                }
                let rendered = files.filter { $0.roster != nil }
                if rendered.allSatisfy({ installed.files[$0.path] == $0.record }) { installed.roster = NodeRoster(all) }
                try installed.write(in: folder)
            }
        }
        return unfinished
    }

    package func isLost(_ node: StoredNode, inUseBy pid: Int32?) throws(SystemCallError) -> Bool {
        let path = layout.nodePath(node.name)
        let isMissing = try FileInfo.ifExists(at: path) == nil
        // A script may have put a new clone in a deleted one's place.
        if let pid, node.settings.worker.directory == nil, let place = try? Directory.linkTarget("/proc/\(pid)/cwd"),
            place != path
        {
            return isMissing ? place.hasSuffix(" (deleted)") : place == "\(path) (deleted)"
        }
        if isMissing || original == nil { return isMissing }
        // `git clean` leaves the folder in its place, but without its id.
        return try folders.isReplaced(node.name, node.folder)
    }

    // MARK: The end

    package var bin: Bin? { copy == nil ? Bin(layout) : nil }

    package func holdsData(_ node: StoredNode) -> Bool { folders.holdsData(node.name, node.folder) }

    package func delete(_ node: StoredNode, into entry: BinEntry?) throws(SystemCallError) -> NodeFolders.Deletion {
        try folders.delete(node.name, node.folder, into: entry)
    }

    package func moveFiles(of node: StoredNode, into entry: BinEntry) throws(SystemCallError) {
        try maker.replaceByEmptyFolder(node.name, movingInto: entry)
    }

    package func loosePools() throws(SystemCallError) -> [String] {
        try RemovedPools(layout).paths() + SavedPools(layout).orphans()
    }

    package func recordCreation(_ isCreated: Bool) throws(SystemCallError) {
        if isCreated, copy == nil { try CreationMark(layout).set() } else { try CreationMark(layout).remove() }
    }

    package func saveSetup(of node: StoredNode) throws(SystemCallError) {
        guard try folders.isOurs(node.name, node.folder) else { return }
        try SavedSetups(layout: layout).save(node.settings)
    }

    package func markAsKept(_ node: StoredNode) throws(SystemCallError) {
        guard try folders.isOurs(node.name, node.folder) else { return }
        try node.folder.markAsKept(layout.nodePath(node.name), role: node.settings.role)
    }

    package func recordRole(of node: StoredNode) throws(SystemCallError) {
        guard try folders.isOurs(node.name, node.folder) else { return }
        try node.folder.rename(to: node.settings.role, in: layout.nodePath(node.name))
    }

    package func clearLeftovers() -> [String] {
        do throws(SystemCallError) {
            return try folders.clearLeftovers()
        } catch {
            return ["\(layout.stateFolder): \(error)"]
        }
    }

    package func foreignFolders(besides named: [String]) -> [String] {
        let original = original.map { layout.nodePath($0) }
        return ((try? layout.nodesWithFolders()) ?? []).map(layout.nodePath)
            .filter { path in !named.contains { $0.hasPrefix("\(path):") } }
            .map {
                $0 == original
                    ? "\($0): it is your original node folder, which the other nodes are copied from"
                    : "\($0): \(FolderOrigin(of: $0).text)"
            }
    }

    package func save(_ record: ClusterRecord) throws(SystemCallError) { try StateFile.save(record, layout) }
    package func flush(areToBeDeleted: Bool) { sync.end(areToBeDeleted: areToBeDeleted) }
}
