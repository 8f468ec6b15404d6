import Basics
import ClusterFiles
import ControlAPI
import Posix

/// What a verb says in a subfolder of a project, where `up` would start built-in nodes.
extension Invocation {
    /// The project around the directory, unless all verbs find a cluster without it.
    var projectAbove: ClusterSearch.Project? {
        // The verb reports a directory that cannot be used.
        guard !usesCopyOfRun, let here = try? exactLayout() else { return nil }
        let search = ClusterSearch(from: here)
        return search.layout(looksDown: !arguments.has(.directory)) == here ? search.project : nil
    }

    /// Tells the user that the verb does not use the project above.
    ///
    /// - Parameter words: the command line, without the program's name.
    package func noteProjectAbove(typed words: [String]) {
        guard let project = projectAbove else { return }
        let file = project.layout.configFile
        let unused = (try? FileInfo(at: file)) == nil ? "the cluster in \(project.layout.directory)" : file
        guard project.isOwn else {
            return console.note("\(unused) is in a parent folder, but is not used, because it belongs to another user")
        }
        let removal =
            "first run `\(command(in: nil)) down` to delete the separate cluster that `up` runs in the current "
            + "folder"
        let way = verb.name == "up" ? "\(removal), then type" : "type"
        let isFixture = verb.options.contains { $0.name == "fixture" && arguments.has($0) }
        let remedy = isFixture ? "pass that folder as `directory`" : "\(way): \(command(words, in: project))"
        console.note("\(unused) is in a parent folder, and is not used. To use it, \(remedy)")
    }

    /// Returns the failure with advice that leads to the project above, if there is one.
    package func pointingToProject(_ failure: Failure, typed words: [String]) -> Failure {
        guard failure.advice != nil, let project = projectAbove, let used = try? layout() else { return failure }
        if used == project.layout {
            let advice =
                failure.kind == .noCluster(directory: used.directory)
                ? "Start the cluster with: supervisor up" : failure.advice
            let command = command(in: project)
            return failure.advising(
                advice?.transformed {
                    $0.replacing(": supervisor ", with: ": \(command) ")
                        .replacing("&& supervisor ", with: "&& \(command) ")
                }
            )
        }
        guard failure.kind == .noCluster(directory: used.directory) else { return failure }
        let cluster = project.isOwn ? "The project's cluster" : "Another user's cluster"
        return failure.advising(
            "\(cluster) is in \(project.layout.directory); to use that one, type: \(command(words, in: project))"
        )
    }

    /// Returns the failure with `-C` and `--file` in its advice to restart. Without them, that advice would stop another
    /// cluster, or start this one with other settings.
    package func aimingRestart(in failure: Failure) -> Failure {
        let command = command(in: projectAbove.flatMap { $0.layout == (try? layout()) ? $0 : nil })
        let file = arguments[.file].map { " --file \(ReadableText.forShell($0))" } ?? ""
        let step = "\(command) down --keep && \(command) up"
        return failure.transformed {
            // Some advice names a file already.
            $0.replacing(Version.upgradeStep, with: $0.contains("\(Version.upgradeStep) --file") ? step : step + file)
        }
    }

    /// Returns the beginning of a command for a project, or for this command's own directory.
    private func command(in project: ClusterSearch.Project?) -> String {
        let named = arguments[.directory]
        let path = project.map { named == nil ? $0.relativePath : $0.layout.directory } ?? named
        return "supervisor" + (path.map { " -C \(ReadableText.forShell($0))" } ?? "")
    }

    /// Returns this command for the project. The words that name another directory are hard to tell from values.
    private func command(_ words: [String], in project: ClusterSearch.Project) -> String {
        let rest =
            arguments.has(.directory) ? "\(verb.name) …" : words.map(ReadableText.forShell).joined(separator: " ")
        return "\(command(in: project)) \(rest)"
    }
}
