import ClusterFiles
import CommandKit
import PageFiles
import Posix

/// The file that a run is saved in.
package struct RunFile {
    package static let force = CommandOption("force", "replace the HTML file if it exists")
    /// Only the owner may read what nodes and logs say.
    private static let mode: UInt32 = 0o600

    private let file: OutputFile
    package var path: String { file.path }

    /// Checks the file before anything is recorded.
    ///
    /// - Parameter replaces: whether it may exist.
    package init(_ path: String, beside layout: Layout, replaces: Bool) throws(Failure) {
        file = try OutputFile(path, beside: layout)
        if file.existing?.kind == .special { throw Failure(.failed, "\(path) is not a file, but a pipe or a device") }
        if file.existing != nil, !replaces {
            throw Failure(.failed, "\(path) exists", advice: "Choose another name, or replace the file with --force")
        }
    }

    /// Writes the page with the run; if the disk is full, what was there before stays.
    ///
    /// - Returns: the size of the file.
    package func write(_ run: [UInt8], masking secrets: Secrets) throws(Failure) -> Int {
        let page = SavedPage.mesh.html(of: try Self.masked(run, secrets))
        try file.write(page, mode: Self.mode)
        return page.count
    }

    /// Writes the page of a finding at a path that the hunt has chosen. A link there is replaced, not followed.
    package static func replace(_ path: String, withFinding run: [UInt8], masking secrets: Secrets) throws(Failure) {
        let page = SavedPage.finding.html(of: try masked(run, secrets))
        try reporting(File.replace(path, with: page, mode: mode))
    }

    private static func masked(_ run: [UInt8], _ secrets: Secrets) throws(Failure) -> [UInt8] {
        do {
            return try secrets.masked(json: run)
        } catch {
            throw Failure(
                .failed,
                "the page was not saved, because its secrets cannot be masked: \(String(describing: error))"
            )
        }
    }
}
