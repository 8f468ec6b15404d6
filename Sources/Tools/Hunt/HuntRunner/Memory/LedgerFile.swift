import Basics
import ControlAPI
import HuntModel
import JSON
import Posix

/// The file in which a hunt leaves its ledger of points, and what it has learnt, for the next hunt.
///
/// The file only saves time. Whatever is wrong with it, the hunt says so and begins anew.
struct LedgerFile {
    private static let format = 2
    private static let maxBytes = 64 << 20
    private static let interval: Duration = .seconds(5)

    let path: String
    private let stamp: ProgramDigest
    private var saved = (lives: 0, time: MonotonicClock.now())
    /// Why the latest attempt to save has failed.
    private(set) var failure: String?

    init(_ setup: HuntSetup, _ stamp: ProgramDigest) {
        path = "\(StoryFile.folder(in: setup.layout))/points.ledger"
        self.stamp = stamp
    }

    /// Adds the file to a profile if it is about the same program. Returns a note for the user; nil if there is no file.
    func load(into profile: inout Profile) -> String? {
        let anew = "so the hunt tries all crash points again"
        do {
            guard try FileInfo.ifExists(at: path) != nil else { return nil }
            let fields = try FieldReader(parsing: try File.read(path, limitInBytes: Self.maxBytes))
            guard try fields.integer("format") == Self.format else {
                return "\(path) was written by another release of the supervisor, \(anew)"
            }
            guard try fields.string("checksum") == fields.json("memory").map(Self.checksum) else {
                return "\(path) is damaged, \(anew)"
            }
            if let part = try stamp.change(since: try fields.object("program")) {
                return "\(part) has changed since the last hunt, \(anew)"
            }
            profile = try profile.remembering(try fields.object("memory"))
            return
                "continuing with the crash points that earlier hunts have recorded in \(path); "
                + "delete that file to start over"
        } catch let error as SystemCallError {
            return "\(error), \(anew)"
        } catch {
            return "\(path) is damaged, \(anew)"
        }
    }

    /// Saves now and then, so that even `kill -9` costs only the last seconds.
    mutating func saveIfDue(_ profile: Profile) {
        if profile.points.lives > saved.lives, MonotonicClock.now() - saved.time >= Self.interval { save(profile) }
    }

    mutating func save(_ profile: Profile) {
        guard profile.points.lives > 0 else { return }
        saved = (profile.points.lives, MonotonicClock.now())
        let memory = profile.memory
        let document: JSONValue = [
            "format": .integer(Self.format), "program": stamp.json, "checksum": .string(Self.checksum(of: memory)),
            "memory": memory,
        ]
        do {
            try Directory.createParents(of: path)
            try File.replace(path, with: document.bytes(), isDurable: false)
            failure = nil
        } catch {
            failure = "cannot save which crash points were tried, so the next hunt will repeat them: \(error)"
        }
    }

    private static func checksum(of memory: JSONValue) -> String { String(memory.text().stableHash, radix: 16) }
}
