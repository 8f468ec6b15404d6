import ClusterConfig
import Posix

/// A folder of installed packages or build output, such as `node_modules` or `target`.
///
/// The name of a folder can mislead: `build` may contain the user's own sources. Code that would omit files after a
/// wrong guess should therefore match only the unambiguous cases, such as ``nodeModules``.
package enum DependencyFolder: Sendable {
    case nodeModules, pythonModules
    /// Other people's code, which the user may track in git and patch.
    case vendor
    case pythonEnvironment
    /// The output of Cargo or Maven.
    case target
    /// A folder such as `build` or `dist`, which may hold either sources or build output.
    case possibleOutput

    private static let byName: [String: Self] = [
        "node_modules": .nodeModules,
        "site-packages": .pythonModules, "dist-packages": .pythonModules, "__pycache__": .pythonModules,
        "vendor": .vendor,
        "venv": .pythonEnvironment, ".venv": .pythonEnvironment,
        "target": .target,
        "build": .possibleOutput, "dist": .possibleOutput, ".next": .possibleOutput,
    ]

    /// The names of the folders that never contain the user's sources or data.
    static let certainNames = byName.filter { [.nodeModules, .pythonModules].contains($0.value) }.keys.sorted()

    /// Judges a folder by its name alone, so the path need not exist on this machine.
    package init?(_ path: String) {
        guard let kind = Self.byName[File.split(path).name] else { return nil }
        self = kind
    }

    /// Whether a program in the folder needs the rest of the folder, as `.venv/bin/gunicorn` does.
    package var isInstallation: Bool { self != .target && self != .possibleOutput }

    /// Returns whether a node gets a link to a folder instead of a copy. Such a folder is often huge, and programs only
    /// read it.
    static func isLinked(_ path: String) -> Bool {
        [.nodeModules, .pythonModules, .vendor].contains(Self(path)) || isVirtualEnvironment(path)
            || has("conda-meta", in: path)
            || !File.split(path).name.hasPrefix(".") && isCache(path)
    }

    // MARK: Marker files

    package static let environmentMark = "pyvenv.cfg"
    /// See https://bford.info/cachedir.
    private static let cacheMark = "CACHEDIR.TAG"

    static func isVirtualEnvironment(_ path: String) -> Bool { has(environmentMark, in: path) }

    static func isCache(_ path: String) -> Bool { has(cacheMark, in: path) }

    /// Returns whether a folder with these entries is a cache or a virtual environment.
    static func isMarked(entries: [String]) -> Bool { entries.contains(cacheMark) || entries.contains(environmentMark) }

    private static func has(_ entry: String, in path: String) -> Bool { (try? FileInfo(at: "\(path)/\(entry)")) != nil }
}

extension NameHint {
    /// Whether a folder often has other people's code or a compiler's output. It may also be the user's.
    package static func mayBeForeign(folder name: String) -> Bool {
        DependencyFolder(name).map { $0 != .possibleOutput } ?? false
    }

    /// Whether a path leads into a folder that only package managers and interpreters write to.
    package static func isInPackage(_ path: String) -> Bool {
        path.split(separator: "/").contains { DependencyFolder.certainNames.contains(String($0)) }
    }
}
