import EventLoop
import Posix
import Supervision
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct ProgramPoolTests {
    private final class Reports {
        var all: [PoolReport?] = []
    }

    /// Follows the pool of a program whose folder is the cluster's directory.
    private func withPool(
        of text: String?,
        _ body: (_ pool: ProgramPool, _ path: String, _ loop: EventLoop, _ reports: Reports) throws -> Void
    ) throws {
        try withTemporaryLayout { layout in
            let path = "\(layout.directory)/transactions.json"
            if let text { try File.create(path, with: Array(text.utf8)) }
            let (loop, reports) = (try EventLoop(), Reports())
            let pools = try ProgramPools(loop: loop, timeout: .milliseconds(1))
            let pool = pools.follow(layout.directory, sync: 1) { reports.all.append($0) }
            defer { pool.cancel() }
            while reports.all.isEmpty { try loop.turn() }
            try body(pool, path, loop, reports)
        }
    }

    /// Writes in place, as `fs.writeFileSync` and `open(path, "w")` do.
    private func write(_ text: String, to path: String) throws {
        let file = try File.open(path, .updating)
        try file.truncate(toBytes: 0)
        try file.writeAll(Array(text.utf8), at: 0)
    }

    @Test func aChangeIsSeenWhetherTheFileIsWrittenOrReplaced() throws {
        try withPool(of: "[]") { pool, path, loop, _ in
            #expect(pool.report?.transactions == 0)
            #expect(pool.lastSynced == 1)
            try write("[{\"a\":1}]", to: path)
            while pool.report?.transactions != 1 { try loop.turn() }
            try File.replace(path, with: Array("[{\"a\":1},{\"b\":2}]".utf8))
            while pool.report?.transactions != 2 { try loop.turn() }
            try write("[]", to: path)
            while pool.report?.transactions != 0 { try loop.turn() }
        }
    }

    @Test func aFileThatAppearsLaterIsFound() throws {
        try withPool(of: nil) { pool, path, loop, reports in
            #expect(reports.all == [nil])
            try File.create(path, with: Array("[{\"a\":1}]".utf8))
            while pool.report?.transactions != 1 { try loop.turn() }
        }
    }

    @Test func aHalfWrittenFileIsReadAgainBeforeThePoolIsUnknown() throws {
        try withPool(of: "[{\"a\":1}]") { pool, path, loop, reports in
            try write("[{\"a\":1},{\"b\":", to: path)
            pool.sync(request: 2)
            #expect(pool.lastSynced == 1 && pool.report?.transactions == 1, "it may be whole soon")
            try write("[{\"a\":1},{\"b\":2}]", to: path)
            while pool.lastSynced < 2 { try loop.turn() }
            #expect(!reports.all.contains(nil))
            #expect(pool.report?.transactions == 2)

            try write("{}", to: path)
            pool.sync(request: 3)
            while pool.lastSynced < 3 { try loop.turn() }
            #expect(pool.report == nil, "it stays what it is")
        }
    }

    /// As the built-in template contains it.
    @Test func anEmptyFileIsNoPoolOfAProgramThatHasReceivedATransaction() throws {
        try withPool(of: "[]") { pool, path, loop, _ in
            #expect(pool.report?.transactions == 0 && pool.isUnproven)
            pool.transactionReceived()
            #expect(pool.report?.transactions == 0 && pool.lastSynced == 0, "it may be written soon")
            while pool.report != nil { try loop.turn() }
            #expect(pool.lastSynced == 1)

            try write("[{\"a\":1}]", to: path)
            while pool.report?.transactions != 1 { try loop.turn() }
            pool.transactionReceived()
            try write("[]", to: path)
            while pool.report?.transactions != 0 { try loop.turn() }
            #expect(pool.lastSynced == 1, "the program has shown that it uses the file")
        }
    }

    @Test func aLargeFileIsReadInSeveralTurns() throws {
        let transactions = (0..<40_000).map { "{\"number\":\($0),\"text\":\"0123456789\"}" }
        try withPool(of: "[" + transactions.joined(separator: ",\n") + "]") { pool, path, loop, reports in
            #expect(pool.report?.transactions == 40_000)
            pool.sync(request: 2)
            #expect(pool.lastSynced == 1, "the first piece alone is read at once")
            try write("[]", to: path)
            pool.sync(request: 3)
            while pool.lastSynced < 3 { try loop.turn() }
            #expect(pool.report?.transactions == 0, "what was asked last counts")
        }
    }
}
