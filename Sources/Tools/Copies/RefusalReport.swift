import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Tells the user what the seal of a temporary cluster has refused, and how to open it.
package struct RefusalReport {
    private static let maxShown = 3

    /// Each target once, and the remote ones last.
    private let refusals: [SealRefusal]
    private let printed: RefusedWrite?
    private let contents: CopyContents
    private let allowed: [OutsideEntry]
    private let seal: Seal

    /// Returns nil if there is nothing to tell.
    ///
    /// - Parameter printed: what a program's output says of a refused write.
    init?(
        _ recorded: [SealRefusal],
        _ printed: RefusedWrite?,
        of contents: CopyContents,
        allowing allowed: [OutsideEntry],
        _ seal: Seal
    ) {
        var targets: Set<String> = []
        // The path in an error message is only a guess.
        let guessed = recorded.contains(where: \.kind.isWrite) ? [] : [printed?.refusal].compactMap(\.self)
        let all = (recorded + guessed).filter { targets.insert($0.target).inserted }
        if all.isEmpty, printed == nil { return nil }
        refusals = all.filter { $0.kind != .remoteServer } + all.filter { $0.kind == .remoteServer }
        self.printed = printed
        self.contents = contents
        self.allowed = allowed
        self.seal = seal
    }

    /// Whether a path or an address is known.
    package var hasTarget: Bool { !refusals.isEmpty }
    /// False if a program's error message may have had another cause.
    package var isCertain: Bool { hasTarget || printed?.isCertain == true }
    /// Whether every refusal was a connection to another machine.
    package var isOnlyRemote: Bool { refusals.first?.kind == .remoteServer && printed?.isCertain != true }

    /// The failure to report instead of any verdict: the program did not run as it does in the user's cluster.
    package var failure: Failure { Failure(.configuration, text, advice: Sentence(advice)) }

    /// The note on a refusal that has not stopped the program, or that may be another error.
    package var note: Sentence { "\(text)\n\(advice)" }

    private var shown: ArraySlice<SealRefusal> { refusals.prefix(Self.maxShown) }

    private var text: Sentence {
        let reason = "but a temporary cluster can use nothing outside of itself"
        let quote = printed.map { ":\n    \($0.line)" } ?? ""
        guard let first = refusals.first else {
            let deed = isCertain ? "tried" : "may have tried"
            return "\(node: printed?.writer ?? "") \(deed) to write one of your files, \(reason)\(quote)"
        }
        var text: Sentence = "\(Self.attempt(first)), \(reason)\(printed?.refusal?.target == first.target ? quote : "")"
        for refusal in shown.dropFirst() { text = "\(text)\n\(Self.attempt(refusal))" }
        return text
    }

    private static func attempt(_ refusal: SealRefusal) -> Sentence { "\(node: refusal.actor) \(refusal.attempt)" }

    private var advice: String { [adviceOnCopying, adviceOnOpening].compactMap(\.self).joined(separator: "\n") }

    /// How the program gets by without the real file; nil if no write was refused.
    private var adviceOnCopying: String? {
        let naming =
            "To make the program write to the copy instead of the original, use a relative path in the program, "
            + "or pass the path to the program in cluster.yaml"
        guard hasTarget else {
            guard let first = contents.linkedData.first ?? contents.linked.first else { return naming }
            return
                "The temporary cluster did not copy \(ReadableText.few(contents.linked)), and uses read-only links to "
                + "the originals instead. If the program has to write there, add: "
                + "--copy \(ReadableText.forShell(first))\n\(naming)"
        }
        guard let write = shown.first(where: \.kind.isWrite) else { return nil }
        if let linked = contents.linked.first(where: write.target.isWithin) {
            return
                "That path was not copied into the temporary cluster, because it is large or is inside a folder of "
                + "libraries. To copy it, add: --copy \(ReadableText.forShell(linked))"
        }
        if contents.originals.contains(where: write.target.isWithin) { return naming }
        if let folder = seal.closedTemporaryFolder(around: write.target) {
            return
                "This machine cannot give the nodes a \(folder) of their own, and the real one stays read-only while it "
                + "holds your project or your data. Let the program write to TMPDIR, or move those out of \(folder)"
        }
        return "To keep the real files as they are, give the program a relative path, such as data"
    }

    /// The line for cluster.yaml, with the entries that it has already.
    private var adviceOnOpening: String? {
        guard hasTarget else { return nil }
        let places = shown.map(\.place)
        let outermost = places.filter { !places.contains(where: $0.isBelow) }
        let new = outermost.filter { !seal.openings.has(path: $0) }.map(seal.entry)
        let entries = (allowed.map(\.text) + new).distinct.map(YAMLText.quoted).joined(separator: ", ")
        let line = new.isEmpty ? [] : ["put this line into cluster.yaml: allow_outside: [\(entries)]"]
        // A barrier can open only what exists.
        let missing = shown.filter { $0.kind.isWrite && outermost.contains($0.target) }.filter {
            (try? FileInfo(at: $0.target)) == nil
        }
        let commands = missing.map {
            "\($0.kind == .newFolder ? "mkdir" : "touch") \(ReadableText.forShell($0.target))"
        }
        let steps = line + (commands.isEmpty ? [] : ["create what is missing: " + commands.joined(separator: "; ")])
        let lead = "To let the nodes use the real \(shown.count == 1 ? "one" : "ones"), "
        return steps.isEmpty ? nil : lead + steps.joined(separator: "\nThen ")
    }
}
