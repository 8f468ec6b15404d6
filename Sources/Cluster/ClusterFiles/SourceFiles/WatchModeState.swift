import Basics
import ClusterConfig
import ControlAPI
import Posix

/// The state machine that decides when `up --watch` runs the build and when it updates the nodes. It does no I/O: the
/// caller passes in the changed files and the time.
///
/// The kernel does not say who has written a file. A file that changes during a build may be its output, or a save that
/// the build has missed. If in doubt, the build runs again: an output then gets the same content, or is left alone.
package struct WatchModeState {
    /// The changed files, by path.
    package typealias ChangedFiles = [String: (evidence: FileEvidence, content: Fingerprint, isNew: Bool)]

    package enum Step { case wait, build, update }

    private struct History {
        var evidence: FileEvidence = []
        var content: Fingerprint?
        var wasSaved = false
        var isGenerated = false
        /// How many rounds the file has caused, each right after another.
        var echoes = 0
    }

    /// A file counts as generated once it has changed during this many builds in a row. A file that the user has saved
    /// before has a higher limit, because an editor's autosave also changes it during builds.
    private static let maxRebuilds = (unknown: 4, saved: 20)
    /// A file that a node writes at its start makes each round follow the last. So does an autosave, which is the more
    /// likely cause for a tracked file.
    private static let maxEchoes = (untracked: 5, tracked: 20)
    /// A person mostly needs longer from one save to the next.
    private static let maxPause: Duration = .seconds(2)

    /// The sentences that the caller has yet to print.
    package var notes: [String] = []
    /// The files that have changed since the last update.
    package private(set) var pending: Set<String> = []
    /// Nil until the daemon has answered.
    package private(set) var comparison: Comparison?
    private let layout: Layout
    private var files: [String: History] = [:]
    private var rebuilds: [String: Int] = [:]
    /// The files that are ignored, because they seem to cause an endless loop.
    private var setAside: Set<String> = []
    /// The ignored files that git tracks, and that have changed since the last round.
    private var changedWhileSetAside: Set<String> = []
    /// How many rounds in a row each file has caused, however far apart.
    private var streaks: [String: Int] = [:]
    private var endOfRound = Instant.origin
    private var written: Set<String>
    private var explained: Set<String> = []
    private var builtWith: [String]?
    private var buildCount = 0
    private var needsBuild = false

    /// - Parameter written: the files that the watch's own output goes to.
    package init(_ layout: Layout, written: Set<String> = []) {
        self.layout = layout
        self.written = written
    }

    package mutating func compared(_ latest: Comparison) {
        if latest.sources != comparison?.sources { setAside = [] }
        written.formUnion(latest.written)
        comparison = latest
    }

    /// Returns what to do about the changes outside of a build.
    ///
    /// - Parameter gone: the programs' files that do not exist.
    package mutating func looked(at changes: ChangedFiles, _ latest: Comparison, gone: [String], hasMissedSaves: Bool)
        -> Step
    {
        takeBackEditedFiles(among: changes)
        let isBehind = needsUpdate(accordingTo: latest, after: changes)
        let wasCleaned = hasLostProgram(accordingTo: latest, after: changes, gone: gone)
        compared(latest)
        let hasSavedSources = record(changes)
        let hasSaves = hasSavedSources || hasMissedSaves || wasCleaned
        // A needless update could undo that of another shell.
        guard hasSaves || isBehind else { return .wait }

        if latest.build == nil {
            needsBuild = false
        } else if hasSaves || latest.build != builtWith {
            needsBuild = true
        }
        if !needsBuild { return .update }
        // After a failed build, only a save is a reason to try again.
        return hasSaves ? .build : .wait
    }

    /// Stops ignoring a tracked file once it changes twice with no build or restart in between. A restarting node cannot
    /// have made the second change, so the user is probably editing the file.
    private mutating func takeBackEditedFiles(among changes: ChangedFiles) {
        for path in setAside where changes[path]?.evidence.contains(.tracked) == true {
            if changedWhileSetAside.contains(path) {
                setAside.remove(path)
                changedWhileSetAside.remove(path)
            } else {
                changedWhileSetAside.insert(path)
            }
        }
    }

    /// Returns whether the daemon's comparison calls for an update.
    private func needsUpdate(accordingTo latest: Comparison, after changes: ChangedFiles) -> Bool {
        // The update shows the error in cluster.yaml to the user.
        if latest.problem != nil, !changes.isEmpty { return true }
        let ignored = written.union(setAside).map(layout.name)
        if latest.outOfDate.subtracting(ignored).isEmpty { return false }
        // The daemon also finds files that the watch does not monitor yet, such as a new module.
        return !changes.isEmpty || latest.outOfDate != comparison?.outOfDate
    }

    /// Returns whether a file of a program has just been deleted, as by `make clean`. That calls for a build.
    private func hasLostProgram(accordingTo latest: Comparison, after changes: ChangedFiles, gone: [String]) -> Bool {
        // If the file was deleted during the last update, the previous comparison lists it already. Then only `changes`
        // shows that the deletion is new.
        let handled = comparison?.outOfDate.subtracting(changes.keys.map(layout.name)) ?? []
        return !latest.outOfDate.subtracting(handled).isDisjoint(with: gone.map(layout.name))
    }

    /// Notes the changed files for the next update, and returns whether any of them may be a source.
    private mutating func record(_ changes: ChangedFiles) -> Bool {
        var hasSavedSources = false
        for (path, change) in changes {
            let (kind, reason) = classify(path, change.evidence)
            switch kind {
            case .data:
                explain(path, change.evidence, reason)
            case .artefact:
                pending.insert(path)
            case .source, .unknown:
                pending.insert(path)
                files[path, default: History()].content = change.content
                files[path]?.wasSaved = true
                hasSavedSources = true
            }
        }
        return hasSavedSources
    }

    package mutating func built(with command: [String], succeeded: Bool) {
        builtWith = command
        buildCount += 1
        needsBuild = !succeeded
    }

    /// Takes the files that have changed during a build, and returns those that call for another.
    package mutating func missedSaves(among changes: ChangedFiles) -> [String] {
        let earlier = exchange(&rebuilds, with: [:])
        let programs = Set(comparison?.paths ?? [])
        for (path, change) in changes {
            // The programs' own files are the build's output, which the daemon compares itself.
            if programs.contains(path), change.evidence.isDisjoint(with: [.tracked, .declared]) { continue }
            let isMade =
                (buildCount == 1 || change.isNew) && files[path]?.wasSaved != true && !NameHint(path).isHandWritten
            let kind = classify(path, change.evidence.union(isMade ? .madeByBuild : [])).kind
            guard var file = files[path], kind != .data, !file.isGenerated else { continue }
            let count = earlier[path, default: 0] + 1
            let isEndless = count > (file.wasSaved ? Self.maxRebuilds.saved : Self.maxRebuilds.unknown)
            if isEndless {
                notes.append(
                    "changes to \(layout.name(of: path)) no longer start a build, because each build changes this file"
                )
            }
            file.isGenerated = isEndless || kind == .artefact
            if !file.isGenerated, file.content != change.content { rebuilds[path] = count }
            file.content = change.content
            files[path] = file
        }
        pending.formUnion(rebuilds.keys)
        return rebuilds.keys.sorted()
    }

    /// Ends a round, and sets aside the files that seem to cause an endless loop.
    package mutating func updated(during time: ClosedRange<Instant>, hasStartedNodes: Bool) {
        let causes = exchange(&pending, with: [])
        guard let comparison, hasStartedNodes || comparison.build != nil else { return }
        let isEcho = time.lowerBound - exchange(&endOfRound, with: time.upperBound) < Self.maxPause || !hasStartedNodes
        let earlier = exchange(&streaks, with: [:])
        changedWhileSetAside = []
        let templates = comparison.templates.map(layout.path).filter { !layout.isInNodeFolder($0) }
        for path in causes.sorted() where !FileKind.isCode(path) && !templates.contains(where: path.isWithin) {
            // A file that the command names may be the node's output, even if it looks like a source.
            let isNamed = hasStartedNodes && comparison.paths.contains(path)
            guard let file = files[path], file.evidence.isDisjoint(with: [.declared, .executable]),
                isNamed || FileKind(path, file.evidence) == .unknown
            else { continue }
            let isTracked = file.evidence.contains(.tracked)
            let limit = isTracked ? Self.maxEchoes.tracked : Self.maxEchoes.untracked
            // Nodes may write their untracked files in turns. A tracked file has to be among the causes of each round.
            let echoes = isEcho && (!isTracked || earlier[path] != nil) ? file.echoes + 1 : 1
            files[path]?.echoes = echoes % limit
            streaks[path] = earlier[path, default: 0] + 1
            if echoes >= limit {
                setAside.insert(path)
                noteGivingUp(path, hasStartedNodes ? "restarting" : "building")
            } else if streaks[path] == Self.maxEchoes.untracked {
                notes.append(
                    "\(layout.name(of: path)) keeps changing; if the nodes write it, list only your other files under \(placeOfSources)"
                )
            }
        }
    }

    private mutating func classify(_ path: String, _ evidence: FileEvidence) -> (kind: FileKind, reason: String) {
        files[path, default: History()].evidence = evidence
        if setAside.contains(path) { return (.data, "keeps causing builds or restarts") }
        let isLinkedData = comparison?.isLinkedData(path) == true && !evidence.contains(.declared)
        let isWritten = written.contains(path) || comparison?.outputs.contains(path) == true || isLinkedData
        return FileKind.classify(path, evidence.union(isWritten ? .writtenByNode : []))
    }

    /// Says once why a file has no effect, if the user may expect one.
    private mutating func explain(_ path: String, _ evidence: FileEvidence, _ reason: String) {
        if explained.contains(path) { return }
        if comparison?.outputs.contains(path) == true { return noteGivingUp(path, "restarting") }
        if evidence.isDisjoint(with: [.tracked, .declared]) { return }
        explained.insert(path)
        notes.append("ignoring changes to \(layout.name(of: path)), which \(reason)")
    }

    private mutating func noteGivingUp(_ path: String, _ activity: String) {
        explained.insert(path)
        notes.append(
            "no longer \(activity) for \(layout.name(of: path)), which the nodes seem to write. "
                + "If that is wrong, name it under \(placeOfSources)"
        )
    }

    private var placeOfSources: String { comparison?.placeOfSources ?? "`sources`" }
}
