import Basics
import ControlAPI
import HuntModel
import JSON

/// Says how far a hunt has got through the points of each operation.
package struct PointSummary {
    /// One operation, at all nodes together.
    private struct Row {
        let name: String
        let isNamed: Bool
        let watched: Int
        let unwatched: Int
        let recordings: [Recording]
        let points: [CrashPoint]
        let trials: [PointTrial]

        var hasSucceeded: Bool { recordings.contains(where: \.hasSucceeded) }
    }

    private let ledger: PointLedger
    private var rows: [Row] = []
    private let remainingLives: Int
    /// At the pace of this hunt; nil if it has played no such life.
    package let remainingTime: Duration?

    /// - Parameter time: how long the hunt has searched.
    package init(_ profile: Profile, after time: Duration) {
        let ledger = profile.points
        self.ledger = ledger
        let operations = PointTrial.isAnyPossible(in: profile) ? RareOperation.all(in: profile) : []
        func name(of operation: RareOperation) -> String {
            operation.name
                + (operation.isCommand || profile.commands[operation.name] == nil ? "" : " (not the command)")
        }
        for label in operations.map(name).distinct {
            let alike = operations.filter { name(of: $0) == label }
            let watched = alike.filter { ledger.isWatched($0) && ledger.isWatched(.writing) }
            let points = watched.flatMap(ledger.points)
            rows.append(
                Row(
                    name: label,
                    isNamed: alike[0].isNamed,
                    watched: watched.count,
                    unwatched: alike.count - watched.count,
                    recordings: watched.flatMap(ledger.recordings(of:)),
                    points: points,
                    trials: PointTrial.all(at: points, profile)
                )
            )
        }
        remainingLives = rows.flatMap(\.trials).count(where: ledger.isOpen)
        remainingTime = ledger.lives == 0 ? nil : time * remainingLives / ledger.lives
    }

    /// Names the points that are left; nil if there are none.
    package var gap: String? {
        let points = rows.flatMap(\.points)
        let untried = points.count { !ledger.isTried($0) }
        let unwatched = rows.filter { $0.watched == 0 }.map(\.name)
        let all = "the \(ReadableText.count(points.count, "crash point"))"
        let known = untried > 0 ? "\(untried) of \(all)" : remainingLives > 0 ? "other kinds of failure at \(all)" : nil
        let unknown = unwatched.isEmpty ? nil : "crashes during \(ReadableText.list(unwatched.map { "`\($0)`" }))"
        let parts = [known, unknown].compactMap(\.self)
        return parts.isEmpty ? nil : parts.joined(separator: ", and ")
    }

    /// Whether the hunt has crashed a node at a call on a file.
    package var hasTriedFileCalls: Bool {
        rows.flatMap(\.points).contains { $0.deed.call != nil && ledger.isTried($0) }
    }

    /// A line for each operation that the user has named, and for each other one that has more to say than a count.
    package var lines: [String] {
        rows.filter { $0.watched > 0 && ($0.isNamed || !remarks(on: $0).isEmpty) }.map(line)
    }

    private func line(for row: Row) -> String {
        let tried = row.points.count(where: ledger.isTried)
        var head = "\(tried) of \(ReadableText.count(row.points.count, "crash point")) tried"
        if tried > 0 { head += ", \(finished(in: row)) of them with every kind of failure" }
        if row.points.isEmpty {
            head =
                row.hasSucceeded
                ? "has no crash points, because it does nothing that ordinary writes do not also do" : "not checked"
        }
        let rest =
            row.unwatched == 0 ? [] : ["not yet observed at \(ReadableText.count(row.unwatched, "more node"))"]
        return "\(row.name): " + ([head] + remarks(on: row) + rest).joined(separator: "; ")
    }

    private func remarks(on row: Row) -> [String] {
        let counts = [
            (row.points.count(where: ledger.isBroken), "broke the promise"),
            (row.points.count(where: ledger.isUnreached), "could not be reached again"),
            (
                row.points.count { point in !row.trials.contains { $0.point == point } },
                "would need faults that are not allowed"
            ),
        ]
        let remarks = [
            row.hasSucceeded
                ? nil : "it failed when the hunt ran it\(row.isNamed ? ", even while no client was writing" : "")",
            row.recordings.contains(where: \.isCutShort) ? "it has more steps than the hunt could record" : nil,
        ]
        return counts.filter { $0.0 > 0 }.map { "\($0) \($1)" } + remarks.compactMap(\.self)
    }

    /// Returns the number of points at which the program has survived every trial.
    private func finished(in row: Row) -> Int {
        row.points.count { point in
            let trials = row.trials.filter { $0.point == point }
            return !trials.isEmpty && trials.allSatisfy { ledger.count(of: $0).survived >= $0.neededLives }
        }
    }

    package var json: JSONValue {
        let operations = rows.map { row -> JSONValue in
            [
                "name": .string(row.name), "watched": .bool(row.unwatched == 0), "succeeded": .bool(row.hasSucceeded),
                "points": .integer(row.points.count), "tried": .integer(row.points.count(where: ledger.isTried)),
                "finished": .integer(finished(in: row)),
                "untried": .strings(row.points.filter { !ledger.isTried($0) }.map(\.text)),
            ]
        }
        return [
            "operations": .array(operations), "remaining_lives": .integer(remainingLives),
            "remaining_seconds": .optional(remainingTime?.seconds, JSONValue.seconds),
        ]
    }
}
