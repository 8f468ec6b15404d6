import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import PageFiles
import Posix

/// The page that `bench broadcast` saves. Its options are checked before anything is measured.
struct SpreadPage {
    static let output = CommandOption(
        "output",
        value: "FILE",
        "where to save the page (default: spread-1.html, then spread-2.html, and so on)"
    )
    static let label = CommandOption(
        "label",
        value: "TEXT",
        "the name of this run on the page (default: the cluster's name)"
    )
    static let beside = CommandOption(
        "beside",
        value: "FILE",
        "add earlier results to the chart, for comparison. FILE is a page that an earlier run has saved. "
            + "You can repeat this option"
    )
    /// The page has colours for so many.
    private static let maxRuns = 8
    private static let maxFileBytes = 16 << 20
    private static let version = 1

    private let invocation: Invocation
    private let layout: Layout
    private let file: OutputFile?
    private var earlier: [JSONValue] = []

    init(_ invocation: Invocation, _ layout: Layout) throws(Failure) {
        self.invocation = invocation
        self.layout = layout
        file = try invocation.arguments[Self.output].map { path throws(Failure) in try OutputFile(path, beside: layout)
        }
        if let file, !file.isStream, file.existing?.sizeInBytes ?? 0 > 0, (try? Self.runs(in: file.path)) == nil {
            throw Failure(
                .failed,
                "\(file.path) exists, and is not a page of bench broadcast",
                advice: "Name another file"
            )
        }
        for path in invocation.arguments.all(Self.beside) {
            for run in try Self.runs(in: path) where !earlier.contains(run) { earlier.append(run) }
        }
        guard earlier.count < Self.maxRuns else {
            throw .usage(
                "--beside names \(earlier.count) runs; a page has room for \(Self.maxRuns - 1) beside the new one",
                of: invocation.verb
            )
        }
    }

    private static func runs(in path: String) throws(Failure) -> [JSONValue] {
        let page = TextDecoder.decode(try reporting(File.read(path, limitInBytes: maxFileBytes)))
        guard let bytes = SavedPage.run(in: page), let document = try? JSONValue(parsing: bytes),
            document["version"] == .integer(version), let runs = document["runs"]?.array,
            runs.allSatisfy({ $0["label"]?.string != nil && $0["curve"]?.array != nil })
        else {
            throw Failure(
                .failed,
                "\(path) contains no benchmark results that this version of the supervisor can read",
                advice: "Give the path of an HTML file that `bench broadcast` has saved, such as spread-1.html"
            )
        }
        return runs
    }

    /// Prints a result and saves its page; throws the result's failure.
    func show(_ result: SpreadResult) throws(Failure) {
        let console = invocation.console
        var result = result
        result.label = invocation.arguments[Self.label] ?? result.label
        let run = result.json(time: "\(Timestamp.now())")
        let saved = Result { () throws(Failure) in try save(run) }
        let path = try? saved.get()
        if invocation.wantsJSON {
            try console.print(result.document.adding("spread", run).adding("page", .optional(path, JSONValue.string)))
        } else {
            try console.print(
                (result.lines(console.style) + (path.map { ["", "saved \($0)"] } ?? [])).joined(separator: "\n")
            )
        }
        if case .failure(let error) = saved {
            if file != nil { throw error }
            console.note("no page was saved: \(error.message.plain)")
        }
        if let failure = result.failure { throw failure }
    }

    private func save(_ run: JSONValue) throws(Failure) -> String {
        let file = if let file { file } else { try OutputFile(freePath(), beside: layout) }
        let document: JSONValue = ["version": .integer(Self.version), "runs": .array(earlier + [run])]
        try file.write(SavedPage.spread.html(of: document.bytes()), mode: 0o644)
        return file.path
    }

    /// Returns a new path in the cluster's directory, or in the working directory if `run` will delete the former.
    private func freePath() throws(Failure) -> String {
        let isHere = [invocation.copyOfRun, Directory.resolved(".")].contains(layout.directory)
        var number = 1
        while true {
            let path = (isHere ? "" : layout.directory + "/") + "spread-\(number).html"
            if try reporting(FileInfo.ifExists(at: path)) == nil { return path }
            number += 1
        }
    }
}
