import Basics
import ClusterFiles
import Posix

/// The additional checks of a verb that deletes, replaces or stops something.
extension Invocation {
    /// Throws if the verb would pass over a part of the command line, and so might hit something that the user did not mean.
    package func refuseIgnoredParts() throws(Failure) {
        if let option = arguments.contradicted {
            let name = option.letter.map { "-\($0) (--\(option.name))" } ?? "--\(option.name)"
            let values = ReadableText.list(arguments.all(option).distinct.map { "\"\(ReadableText.harmless($0))\"" })
            throw .usage("\(name) can have only one value, but you gave it \(values); nothing was changed", of: verb)
        }
        guard let typed = arguments[.file] else { return }
        let layout = try layout()
        guard try !isConfiguration(of: layout) else { return }
        throw Failure(
            .usage,
            "--file \(typed) is not the configuration of the cluster in \(layout.directory); nothing was changed",
            advice: "For this cluster, leave out --file. For another cluster, give its directory with -C DIR"
        )
    }

    /// Whether `--file` can be the file with which the cluster was started. Only a running daemon knows it for sure.
    private func isConfiguration(of layout: Layout) throws(Failure) -> Bool {
        guard layout.hasState else { return true }
        let named = Directory.resolved(layout.configFile)
        if let pid = layout.runningDaemon, let words = (try? ProcessStart(of: pid))?.arguments {
            let file = words.drop { $0 != "--file" }.dropFirst().first
            return Directory.resolved(Layout(directory: layout.directory, file: file).configFile) == named
        }
        let beside = Layout(directory: File.split(named).folder)
        return try reporting(FileInfo.ifExists(at: named)) != nil
            && (beside.directory == layout.directory || !beside.hasState)
    }
}
