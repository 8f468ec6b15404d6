import ClusterFiles
import Basics
import ControlAPI
import JSON
import Posix

/// The output of a command: results go to standard output, everything else to standard error.
package struct Console {
    /// The colours of standard output.
    package let style: Style
    /// The colours of standard error.
    package let noteStyle: Style
    package let isQuiet: Bool
    /// Whether standard error is a terminal, so that nobody but the user reads it.
    package let isPrivate: Bool
    /// Whether standard error is a terminal that can redraw a line.
    package let isInteractive: Bool
    /// Whether standard output is a terminal that can redraw its window.
    package let isScreen: Bool
    /// The source of ``labels``; nil unless the command is about one cluster.
    package var recordedLabels: RecordedLabels?
    /// The secrets that are masked in texts and documents; none until the command adds some.
    package let secrets = Secrets()

    package init(environment: [String: String], arguments: ParsedArguments) {
        let isPlain = environment["TERM"] == "dumb"
        // https://no-color.org
        let isColourless = isPlain || arguments.has(.noColor) || !(environment["NO_COLOR"] ?? "").isEmpty
        let isOutputTerminal = Terminal.isTerminal(StandardStream.standardOutput.rawValue)
        let isErrorTerminal = Terminal.isTerminal(StandardStream.standardError.rawValue)
        style = Style(hasColours: isOutputTerminal && !isColourless)
        noteStyle = Style(hasColours: isErrorTerminal && !isColourless)
        isQuiet = arguments.has(.quiet)
        isPrivate = isErrorTerminal
        isInteractive = isErrorTerminal && !isPlain
        isScreen = isOutputTerminal && !isPlain
    }

    /// The size of the terminal that standard output goes to; nil if there is none.
    package var window: Terminal.Size? {
        isScreen ? Terminal.size(of: StandardStream.standardOutput.rawValue) : nil
    }

    /// The width of that terminal, in characters.
    package var width: Int? { window?.columns }

    /// The current names of the cluster's nodes, for notes and errors.
    ///
    /// This may read the state file, which takes time in a large cluster. Use it only if the sentence names a node.
    package var labels: NodeLabels { recordedLabels?.read() ?? NodeLabels() }

    /// Writes bytes to standard output, without masking them.
    package func write(_ bytes: some Sequence<UInt8>) throws(Failure) {
        try reporting(StandardStream.standardOutput.write(Array(bytes)))
    }

    package func print(_ text: String) throws(Failure) {
        try write((secrets.masked(text) + "\n").utf8)
    }

    package func print(_ document: JSONValue) throws(Failure) {
        try write(secrets.masked(document: document).bytes(.pretty) + [UInt8(ascii: "\n")])
    }

    /// Writes a line for people to standard error, unless the command is quiet. Take the names of nodes from ``labels``.
    package func note(_ text: String) {
        if !isQuiet { say(ReadableText.harmless(text) + "\n") }
    }

    /// Writes a note in which the nodes have their labels.
    package func note(sentence: Sentence) {
        if !isQuiet { note(sentence.text(with: labels)) }
    }

    /// Warns people against quoting the times of an unoptimised executable. Prints nothing in a release build.
    package func noteQuickBuild() {
        #if DEBUG
            note("this is the quick build, which is mostly unoptimised; for full speed, use `swift build -c release`")
        #endif
    }

    package func report(_ failure: Failure) {
        if failure.kind == .silent { return }
        // In an error about the command line or cluster.yaml, node-N is an example or a key.
        let needsLabels = ![.usage, .configuration].contains(failure.exitCode)
        let shown = needsLabels ? failure.text.text(with: labels) : failure.text.plain
        say(noteStyle(.bad, "supervisor:") + " " + ReadableText.harmless(shown) + "\n")
    }

    /// Writes to standard error, and changes nothing but the secrets.
    package func say(_ text: String) {
        // Without standard error there is nowhere to report the failure.
        try? StandardStream.standardError.write(Array(secrets.masked(text).utf8))
    }
}

/// Colours text, if it goes to a terminal.
package struct Style: Equatable, Sendable {
    package enum Tone: String, Sendable {
        case good = "32"
        case caution = "33"
        case bad = "31"
        case faint = "2"
        case strong = "1"
        case cyan = "36"
        case blue = "34"
        case magenta = "35"
        /// Exchanges the colours of text and background.
        case inverse = "7"
    }

    package let hasColours: Bool

    package init(hasColours: Bool) {
        self.hasColours = hasColours
    }

    package func callAsFunction(_ tone: Tone?, _ text: String) -> String {
        guard hasColours, let tone, !text.isEmpty else { return text }
        return "\u{1B}[\(tone.rawValue)m\(text)\u{1B}[0m"
    }
}

/// A line of progress that a terminal redraws in place, and that nothing else gets to see.
package struct LiveLine {
    private let console: Console
    private var shown = ""

    package init(_ console: Console) {
        self.console = console
    }

    package mutating func draw(_ text: String) {
        guard console.isInteractive, !console.isQuiet, text != shown else { return }
        console.say("\r\u{1B}[K" + text)
        shown = text
    }

    package mutating func clear() {
        if !shown.isEmpty { console.say("\r\u{1B}[K") }
        shown = ""
    }
}

package enum ProgressBar {
    private static let width = 24

    /// Returns a line such as `[########                ]  33 %  loading`.
    ///
    /// - Parameter share: from 0 to 1.
    package static func text(_ share: Double, _ label: String) -> String {
        let share = min(max(share, 0), 1)
        let filled = Int(Double(width) * share)
        let bar = String(repeating: "#", count: filled).leftAligned(in: width)
        let percent = String(Int(100 * share)).rightAligned(in: 3)
        return "[\(bar)] \(percent) %  \(label)"
    }
}
