/// What a process was started with. The state file has each name and each state as a text.
package typealias RecordedInputs = [InputName: InputState]

package enum InputName: Hashable, Sendable {
    /// The value is a file's path, absolute or relative to the node's folder, or the name of a program found in PATH.
    case file(String)
    case variable(String)
    /// The node's `directory`. A clean build may replace it, and the running process would stay in the deleted one.
    case workingFolder(String)

    package static let dotEnv = file(".env")
    private static let folderPrefix = "the folder "

    package init(text: String) {
        if text.hasPrefix(Self.folderPrefix) {
            self = .workingFolder(String(text.trimmingPrefix(Self.folderPrefix)))
        } else {
            self = text.hasPrefix("$") ? .variable(String(text.dropFirst())) : .file(text)
        }
    }

    package var text: String {
        switch self {
        case .file(let path): path
        case .variable(let name): "$\(name)"
        case .workingFolder(let path): Self.folderPrefix + path
        }
    }
}

package enum InputState: Equatable, Sendable {
    case content(Fingerprint)
    /// The file is not there, and the program cannot start without it.
    case missing
    /// The file is not there, and the program may not need it.
    case absent
    /// The process has started without this file, which its command names. If the file appears, a node has written it.
    case output
    /// The process has an earlier version of the file, whose content nobody has recorded.
    case stale

    package init(text: String) {
        self = [Self.missing, .absent, .output, .stale].first { $0.text == text } ?? .content(Fingerprint(text: text))
    }

    package var text: String {
        switch self {
        case .content(let fingerprint): fingerprint.text
        case .missing: "missing"
        case .absent: "none"
        case .output: "output"
        case .stale: "replaced"
        }
    }

    package var exists: Bool { if case .content = self { true } else { false } }
}

/// Tells contents of files apart: the first half of their SHA-256.
package struct Fingerprint: Hashable, Sendable {
    package let text: String

    package init(text: String) {
        self.text = text
    }
}
