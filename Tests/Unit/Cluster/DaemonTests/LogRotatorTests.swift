import ClusterConfig
import EventLoop
import Glibc
import Posix
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct LogRotatorTests {
    /// Begins a rotation that goes on until it is told to end; then it leaves a file behind.
    private func withRotation(
        _ body: (LogRotator, EventLoop, _ log: String, _ letEnd: () throws -> Void) throws -> Void
    )
        throws
    {
        try withTemporaryLayout { layout in
            let (log, program) = ("\(layout.directory)/node.log", "\(layout.directory)/rotate")
            try File.create(log, with: Array("line\n".utf8))
            let script = "#!/bin/sh\nread go < \"$2.go\" && : > \"$2.done\"\n"
            try File.create(program, with: Array(script.utf8), mode: 0o700)
            try #require(mkfifo("\(log).go", 0o600) == 0)
            let gate = try File.open("\(log).go", .updating)
            var policy = LogPolicy()
            policy.maxSizeBytes = 1
            let loop = try EventLoop()
            loop.schedule(after: .seconds(30)) { loop.stop() }
            let rotator = try LogRotator(policy, program: program, daemonLog: layout.daemonLogPath, loop: loop)
            rotator.rotationsEnded = { loop.stop() }
            let sourcesAtRest = loop.sourceCount
            let letEnd = { try gate.writeAll(Array("go\n".utf8)) }
            rotator.startWatching(log)
            let outcome = Result { try body(rotator, loop, log, letEnd) }
            // Exit tests of the same process would wait for ever beside a child that nobody reaps.
            rotator.forgetAll(areToBeDeleted: true)
            try letEnd()
            while loop.sourceCount > sourcesAtRest { try loop.turn() }
            try outcome.get()
        }
    }

    @Test func aRotationOfALogThatStaysGoesOnToItsEnd() throws {
        try withRotation { rotator, loop, log, letEnd in
            rotator.forget(log, isToBeDeleted: false)
            #expect(rotator.isFinishing)
            try letEnd()
            try loop.run()
            #expect(!rotator.isFinishing)
            #expect(try FileInfo.ifExists(at: "\(log).done") != nil)
        }
    }

    @Test func aRotationOfALogThatGoesIsNotWaitedFor() throws {
        try withRotation { rotator, _, _, _ in
            rotator.forgetAll(areToBeDeleted: true)
            #expect(!rotator.isFinishing)
        }
    }
}
