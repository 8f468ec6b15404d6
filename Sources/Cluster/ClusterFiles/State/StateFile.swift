import Basics
import ControlAPI
import Glibc
import JSON
import Posix

/// Loads and saves `state.json`.
package enum StateFile {
    /// The largest state file that is read: far more than a thousand nodes need.
    private static let limitInBytes = 16 << 20
    private static let adviceOnDamage =
        "\nTo rebuild it from the nodes' folders without losing their data, type: supervisor up --recover"

    /// Returns the state of an earlier daemon, or nil if there is none.
    ///
    /// - Parameter ignoringDamage: whether a damaged file counts as none.
    /// - Throws: if the file cannot be read. It is not deleted: the processes and folders that it names would be lost.
    package static func load(_ layout: Layout, ignoringDamage: Bool = false) throws(APIError) -> ClusterRecord? {
        try load(at: layout.statePath, ignoringDamage: ignoringDamage, advice: adviceOnDamage)
    }

    /// Loads a state file in any place, such as an entry of the bin.
    static func load(at path: String, ignoringDamage: Bool = false, advice: String = "") throws(APIError)
        -> ClusterRecord?
    {
        let bytes: [UInt8]
        do {
            guard try FileInfo.ifExists(at: path, followingLinks: true) != nil else { return nil }
            bytes = try File.read(path, limitInBytes: limitInBytes)
        } catch {
            throw APIError(.internalError, "cannot read the cluster's state: \(error)")
        }
        do {
            return try ClusterRecord(parsing: bytes)
        } catch {
            if let refusal = refusal(ofNewer: bytes, at: path) { throw refusal }
            if ignoringDamage { return nil }
            throw APIError(.internalError, "invalid state file \(path): \(error)\(advice)")
        }
    }

    /// Returns the error for a file with a later schema than ours. Every schema keeps the two members that this reads.
    private static func refusal(ofNewer bytes: [UInt8], at path: String) -> APIError? {
        guard let reader = try? FieldReader(parsing: bytes), let schema = try? reader.integer("schema"),
            schema > ClusterRecord.schema
        else { return nil }
        let writer = (try? reader.string("version")).map { "supervisor \(ReadableText.harmless($0))" }
        return APIError(
            .internalError,
            "\(path) was written by \(writer ?? "a newer supervisor") (schema \(schema)), but this is version "
                + "\(Version.current). Nothing was changed, and no data was lost\n"
                + "Open the cluster with that version or a later one"
        )
    }

    /// Replaces the state file atomically and syncs it to the disk.
    package static func save(_ record: ClusterRecord, _ layout: Layout) throws(SystemCallError) {
        try save(record, at: layout.statePath)
    }

    static func save(_ record: ClusterRecord, at path: String) throws(SystemCallError) {
        var bytes = record.json.bytes(.pretty)
        bytes.append(UInt8(ascii: "\n"))
        try File.replace(path, with: bytes, mode: 0o600)
    }
}

/// `.supervisor`, the daemon's folder.
package enum StateFolder {
    /// Creates the folder if necessary, accessible only to its owner, because it contains the control socket.
    ///
    /// - Throws: the problem that ``problem(_:)`` finds.
    package static func make(_ layout: Layout) throws(APIError) {
        let problem: String?
        do throws(SystemCallError) {
            problem = try create(layout.stateFolder) ? nil : Self.problem(layout)
        } catch {
            throw APIError(.internalError, "\(error)")
        }
        if let problem { throw APIError(.internalError, Sentence(problem)) }
        // The file usually exists. On a full disk, `down` has to work without it.
        try? File.create("\(layout.stateFolder)/\(ignoreFile)", with: Array("*\n".utf8))
    }

    /// Keeps the folder, with the page's key, out of git.
    private static let ignoreFile = ".gitignore"

    /// Deletes the folder, unless it holds more than what ``make(_:)`` has put there.
    package static func removeIfUnused(_ layout: Layout) {
        // Either call fails if another daemon is starting, or if the folder is gone.
        if (try? Directory.list(layout.stateFolder)) == [ignoreFile] {
            _ = try? File.remove("\(layout.stateFolder)/\(ignoreFile)")
        }
        _ = rmdir(layout.stateFolder)
    }

    /// Returns the first problem in the folder with advice, or nil if there is none: a symbolic link, or a folder, pipe
    /// or device in the place of a file.
    ///
    /// The daemon would write through a link to a foreign file. The directory may come from somebody else, for example
    /// as a cloned repository.
    package static func problem(_ layout: Layout) throws(SystemCallError) -> String? {
        guard let folder = try FileInfo.ifExists(at: layout.stateFolder) else { return nil }
        if folder.kind == .symbolicLink { return refusal(ofLink: layout.stateFolder) }
        guard folder.kind == .folder else { return "\(layout.stateFolder) is not a folder; move it away" }
        let files = [
            layout.lockPath, layout.statePath, layout.eventsPath, layout.daemonLogPath, layout.pageLinkPath,
            layout.socketNotePath,
        ]
        for name in try Directory.list(layout.stateFolder) {
            let path = "\(layout.stateFolder)/\(name)"
            switch try FileInfo.ifExists(at: path)?.kind {
            case .symbolicLink where path == layout.socketPath && SocketPlace(layout).hasLink: continue
            case .symbolicLink: return refusal(ofLink: path)
            case .folder where files.contains(path): return "\(path) is a folder, not a file; move it away"
            case .special where files.contains(path): return "\(path) is a pipe or a device, not a file; move it away"
            case .regular, .folder, .special, nil: continue
            }
        }
        return nil
    }

    private static func refusal(ofLink path: String) -> String {
        "\(path) is a symbolic link, which the supervisor does not follow; remove it"
    }

    /// Returns false if anything with that name exists.
    private static func create(_ path: String) throws(SystemCallError) -> Bool {
        do {
            try Directory.create(path, mode: 0o700)
            return true
        } catch let error where error.isExistingPath {
            return false
        }
    }
}
