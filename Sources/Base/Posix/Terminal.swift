import CLinux
import Glibc

/// Inspects the terminal that a command writes to.
package enum Terminal {
    /// The size of a terminal in characters.
    package struct Size: Equatable, Sendable {
        package let columns: Int

        package let rows: Int

        package init(columns: Int, rows: Int) {
            self.columns = columns
            self.rows = rows
        }
    }

    /// Whether the descriptor is a terminal: 0 standard input, 1 standard output, 2 standard error.
    package static func isTerminal(_ descriptor: Int32) -> Bool {
        isatty(descriptor) == 1
    }

    /// Returns the size of the terminal; nil if the descriptor is none, or its size is unknown.
    package static func size(of descriptor: Int32) -> Size? {
        var window = winsize()
        guard ioctl(descriptor, UInt(TIOCGWINSZ), &window) == 0, window.ws_col > 0, window.ws_row > 0 else {
            return nil
        }
        return Size(columns: Int(window.ws_col), rows: Int(window.ws_row))
    }

    /// Returns the process group that the terminal belongs to at the moment; nil if the descriptor is not our terminal.
    package static func foregroundGroup(of descriptor: Int32) -> Int32? {
        let group = tcgetpgrp(descriptor)
        return group > 0 ? group : nil
    }
}

/// A terminal without a screen and a keyboard. Most programs write each line to a terminal at once.
package struct PseudoTerminal: ~Copyable {
    /// Where the output of the programs can be read.
    package let reader: FileDescriptor
    /// The standard output of the programs.
    package let writer: FileDescriptor

    package init() throws(SystemCallError) {
        let reader = FileDescriptor(owning: try systemCall("open", "/dev/ptmx") { linux_terminal() })
        let number = try systemCall("open", "the terminal's end") { linux_terminal_end(reader.rawValue) }
        let writer = FileDescriptor(owning: number)
        var settings = termios()
        _ = try systemCall("tcgetattr", "the terminal") { tcgetattr(number, &settings) }
        // Do not turn "\n" into "\r\n".
        settings.c_oflag &= ~tcflag_t(OPOST)
        settings.c_lflag &= ~tcflag_t(ECHO)
        _ = try systemCall("tcsetattr", "the terminal") { tcsetattr(number, TCSANOW, &settings) }
        var size = winsize(ws_row: 24, ws_col: 120, ws_xpixel: 0, ws_ypixel: 0)
        _ = ioctl(number, UInt(TIOCSWINSZ), &size)
        self.reader = reader
        self.writer = writer
    }
}

/// How a terminal treats what is typed (termios(3)).
package struct TerminalSettings {
    private var settings: termios

    private init(_ settings: termios) {
        self.settings = settings
    }

    package static func read(from descriptor: Int32) throws(SystemCallError) -> TerminalSettings {
        var settings = termios()
        _ = try systemCall("tcgetattr", "the terminal") { tcgetattr(descriptor, &settings) }
        return TerminalSettings(settings)
    }

    /// Applies the settings once everything written so far has been shown.
    ///
    /// A process in the background is stopped by this until it is in the foreground.
    package func apply(to descriptor: Int32) throws(SystemCallError) {
        var settings = settings
        _ = try systemCall("tcsetattr", "the terminal") { tcsetattr(descriptor, TCSADRAIN, &settings) }
    }

    /// The same settings, except that each key is delivered at once and not shown. Ctrl-C and Ctrl-Z still send signals.
    package var forSingleKeys: TerminalSettings {
        var settings = settings
        settings.c_lflag &= ~tcflag_t(ICANON | ECHO)
        withUnsafeMutableBytes(of: &settings.c_cc) { characters in
            characters[Int(VMIN)] = 1
            characters[Int(VTIME)] = 0
        }
        return TerminalSettings(settings)
    }

    /// Whether both treat input and output alike; they may differ in single control characters.
    package func isLike(_ other: TerminalSettings) -> Bool {
        settings.c_iflag == other.settings.c_iflag && settings.c_oflag == other.settings.c_oflag
            && settings.c_lflag == other.settings.c_lflag
    }

    /// The number of ``bytes``.
    package static let byteCount = MemoryLayout<termios>.size

    /// The settings in a form that another process on this machine can read.
    package var bytes: [UInt8] { withUnsafeBytes(of: settings) { Array($0) } }

    /// - Parameter bytes: as many as ``byteCount``.
    package init(bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "settings have a fixed size")
        settings = bytes.withUnsafeBytes { $0.loadUnaligned(as: termios.self) }
    }
}

/// Standard output and standard error. They are never closed.
package enum StandardStream: Int32, Sendable {
    case standardOutput = 1
    case standardError = 2

    /// Writes all the bytes. Waits even if another process has made the terminal or pipe nonblocking.
    package func write(_ bytes: [UInt8]) throws(SystemCallError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(rawValue, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                var waiting = pollfd(fd: rawValue, events: Int16(POLLOUT), revents: 0)
                _ = poll(&waiting, 1, -1)
            } else if errno != EINTR {
                throw SystemCallError("write", self == .standardOutput ? "standard output" : "standard error")
            }
        }
    }
}
