import Posix
import Testing

@testable import Daemon

@Suite struct ClockPatchTests {
    @Test func otherFilesGetNoPatch() {
        #expect(ClockPatch([]) == nil)
        #expect(ClockPatch([UInt8](repeating: 0xFF, count: 8_192)) == nil)
    }

    #if arch(x86_64)
        @Test func threadsMayBeAnywhereButInsideAJump() throws {
            let process = InspectedProcess(pid: CurrentProcess.pid)
            let range = try #require(try process.vdso())
            let image = try process.memory().read(range)
            let patch = try #require(ClockPatch(image))
            let inside = patch.writes(forOffset: 0).flatMap { $0.place + 1..<$0.place + $0.bytes.count }
            #expect(inside.count == 12)
            #expect(image.indices.filter(patch.splitsJump) == inside.sorted())
            let written = patch.writes(forOffset: -30).flatMap { $0.place..<$0.place + $0.bytes.count }
            #expect(Set(written).count == written.count)
        }
    #endif
}
