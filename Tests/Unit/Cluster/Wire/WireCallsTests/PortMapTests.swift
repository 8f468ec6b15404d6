import Posix
import TestSupport
import Testing

@testable import WireCalls

@Suite struct PortMapTests {
    @Test func allProcessesOfACopyAgreeAndOtherCopiesDiffer() throws {
        try withTemporaryFolder { folder in
            try Directory.create("\(folder)/other")
            let maps = [folder, folder, "\(folder)/other"].map(PortMap.init)
            #expect(maps[1].actual(of: 4_001) == nil)
            let actual = try maps.map { try $0.assign(4_001) }
            #expect(actual[0] == actual[1] && actual[0] != actual[2])
            #expect(maps.map { $0.port(at: actual[0]) } == [4_001, 4_001, nil])
        }
    }

    @Test func laterPortsAreReusedOnceTheyAreClosed() throws {
        try withTemporaryFolder { folder in
            let map = PortMap(in: folder)
            let first = try (1...UInt16(PortMap.maxLasting)).map { try map.assign($0) }
            let open = try StreamSocket.listen(on: .loopbackIPv4(port: try map.assign(1_000)))
            let lasting = try map.assign(1_001, forGood: true)
            let passing = try (2_000..<2_500).map { try map.assign($0) }
            #expect(Set(passing).count < 100)
            let kept = [first[0], try open.localAddress().port, lasting, nil]
            #expect([1, 1_000, 1_001, 2_000].map(map.actual) == kept)
        }
    }
}
