import Basics

/// A line of a program's own source, as a stack trace names it.
package struct SourceLine: Equatable, Sendable {
    /// Parts of the paths of runtimes and installed libraries.
    private static let foreignPaths = [
        "node:", "<", "/node_modules/", "/share/nodejs/", "/lib/python", "/usr/lib/", "/usr/local/go/", "/src/runtime/",
        "/pkg/mod/", "/rustc/", "/rustlib/", "/.cargo/",
    ]
    /// Java's traces have packages instead of paths.
    private static let foreignPackages = [
        "java.", "javax.", "jdk.", "sun.", "kotlin.", "scala.", "io.netty.", "org.apache.", "org.java_websocket.",
        "org.springframework.", "com.google.", "com.fasterxml.",
    ]

    /// Absolute or relative, as the program has printed it.
    package let path: String
    /// Counted from 1.
    package let number: Int

    /// `index.js:7`.
    package var text: String { "\(path.split(separator: "/").last ?? ""):\(number)" }

    /// Reads one call of a stack trace; nil for any other line, and for a call within a runtime or library.
    init?(call line: Substring) {
        if let (path, number) = line.unindented.behind("File \"")?.cut(at: "\", line ") {
            self.init(place: "\(path):\(number.prefix(while: \.isNumber))")
        } else if line.isIndented, let call = line.unindented.behind("at ") {
            if Self.foreignPackages.contains(where: call.hasPrefix) { return nil }
            let place = call.cut(at: "(")?.after ?? call.behind("async ") ?? call
            self.init(place: place)
        } else if line.isIndented, line.has(".go:") {
            self.init(place: line.unindented)
        } else {
            return nil
        }
    }

    /// Reads `path:line`, whatever follows.
    init?(place: Substring) {
        guard !Self.foreignPaths.contains(where: place.has),
            let (path, rest) = (place.behind("file://") ?? place).cut(at: ":"),
            let number = Int(rest.prefix(while: \.isNumber))
        else { return nil }
        self.path = String(path)
        self.number = number
    }
}
