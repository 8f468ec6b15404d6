import Basics
import CommandKit
import ControlAPI
import Posix

/// Shows what the hunt is doing: on a terminal in one line that changes, and elsewhere in a line every ten seconds.
final class ProgressLine {
    private static let interval: Duration = .seconds(10)

    private let console: Console
    private var live: LiveLine
    private var text: () -> String = { "" }
    private var lastText = ""
    private var lastOutput = MonotonicClock.now()

    init(_ console: Console) {
        (self.console, live) = (console, LiveLine(console))
    }

    /// - Parameter text: called again for each refresh.
    func show(_ text: @escaping () -> String) {
        self.text = text
        refresh()
    }

    func refresh() {
        if console.isInteractive { return live.draw(text()) }
        guard MonotonicClock.now() - lastOutput >= Self.interval else { return }
        lastText = text()
        console.note(lastText)
        lastOutput = MonotonicClock.now()
    }

    /// Shows the text now, also where that takes a line of its own.
    func announce() {
        if console.isInteractive { refresh() } else if text() != lastText { note(text()) }
    }

    func note(_ text: String) {
        clear()
        console.note(text)
    }

    func note(sentence: Sentence) {
        clear()
        console.note(sentence: sentence)
    }

    /// Makes room for other output.
    func clear() {
        live.clear()
        lastOutput = MonotonicClock.now()
    }
}
