import Page
import Posix

/// The file that a run is saved in.
package struct RunFile {
    package static let force = CommandOption("force", "replace the file if it exists")

    let path: String

    /// Checks the file before anything is recorded.
    ///
    /// - Parameter replaces: whether it may exist.
    package init(_ path: String, replaces: Bool) throws(Failure) {
        self.path = path
        if let file = try reporting(FileInfo.ifExists(at: path, followingLinks: true)) {
            switch file.kind {
            case .folder: throw Failure(.failed, "\(path) is a folder", advice: "Name a file in it: \(path)/run.html")
            case .special: throw Failure(.failed, "\(path) is not a file, but a pipe or a device")
            case .regular, .symbolicLink: break
            }
            if !replaces {
                throw Failure(
                    .failed,
                    "\(path) exists",
                    advice: "Choose another name, or replace the file with --force"
                )
            }
        }
        let folder = path.lastIndex(of: "/").map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        guard try reporting(FileInfo.ifExists(at: folder, followingLinks: true))?.kind == .folder else {
            throw Failure(.failed, "there is no folder \(folder) to save \(path) in")
        }
    }

    /// Writes the page with the run; if the disk is full, what was there before stays.
    ///
    /// - Returns: the size of the file.
    package func write(_ run: [UInt8]) throws(Failure) -> Int {
        let page = SavedPage.html(of: run)
        // Only the owner may read what nodes and logs say.
        try reporting(File.replace(path, with: page, mode: 0o600))
        return page.count
    }
}
