import Basics
import CommandKit
import Posix

/// Draws in the whole window of a terminal and reads single keys, until it gives the terminal back as it was.
final class FullScreen {
    /// Hides the cursor, and cuts lines that are too long instead of wrapping them.
    private static let drawingMode = "\u{1B}[?25l\u{1B}[?7l"
    /// Shows the alternate screen, which leaves the lines of the usual one alone.
    private static let entry = "\u{1B}[?1049h" + drawingMode
    /// Undoes ``entry``.
    static let exit = "\u{1B}[0m\u{1B}[?7h\u{1B}[?25h\u{1B}[?1049l"
    private static let output = StandardStream.standardOutput

    private var settings: TerminalSettings?
    private var terminalGuard: TerminalGuard?
    private var shown: [String] = []
    private var size: Terminal.Size?
    private let keys: FileDescriptor

    init() throws(Failure) {
        keys = try reporting(FileDescriptor.standardInput())
    }

    /// Readable when a key was pressed.
    var rawValue: Int32 { keys.rawValue }

    /// Takes the window over.
    func enter() throws(Failure) {
        let settings = try reporting(TerminalSettings.read(from: Self.output.rawValue))
        try reporting(settings.forSingleKeys.apply(to: Self.output.rawValue))
        self.settings = settings
        do {
            terminalGuard = try TerminalGuard(settings)
            try reporting(Self.output.write(Array(Self.entry.utf8)))
        } catch {
            leave()
            throw error
        }
        shown = []
    }

    /// Gives the window back. Does nothing if it is not taken over.
    func leave() {
        guard let settings else { return }
        self.settings = nil
        // Without a terminal there is nothing to restore.
        try? Self.output.write(Array(Self.exit.utf8))
        try? settings.apply(to: Self.output.rawValue)
        terminalGuard?.dismiss()
        terminalGuard = nil
    }

    /// Lets a signal stop or end this process, with the terminal as it was; takes the window over again after a stop.
    func obey(_ signal: Signal) throws(Failure) {
        leave()
        SignalReceiver.obey(signal)
        try enter()
    }

    /// Prepares the terminal again after a stop that ``obey(_:)`` did not see, since other programs have used it.
    func resume() throws(Failure) {
        guard let settings else { return }
        try reporting(settings.forSingleKeys.apply(to: Self.output.rawValue))
        try reporting(Self.output.write(Array(Self.drawingMode.utf8)))
        shown = []
    }

    /// Draws the lines that have changed.
    func draw(_ lines: [String], in size: Terminal.Size) throws(Failure) {
        if size != self.size { shown = [] }
        self.size = size
        var text = shown.isEmpty ? "\u{1B}[2J" : ""
        for (row, line) in lines.enumerated() where !shown.indices.contains(row) || shown[row] != line {
            text += "\u{1B}[\(row + 1)H" + Screen.fit(line, in: size.columns)
        }
        shown = lines
        if !text.isEmpty { try reporting(Self.output.write(Array(text.utf8))) }
    }

    /// Returns the bytes of the pressed keys; nil if the terminal is gone.
    func read() -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 1_024)
        let transfer = try? buffer.withUnsafeMutableBytes { try keys.read(into: $0) }
        return switch transfer {
        case .bytes(let count): Array(buffer[..<count])
        case .wouldBlock: []
        case .endOfFile, nil: nil
        }
    }
}
