import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct KernelLinksTests {
    @Test func looksTakeABoundedShareOfTheTimeAndNeverStop() {
        #expect(KernelLinks.throttled(pause: .milliseconds(10), cost: .zero) == .milliseconds(10))
        #expect(KernelLinks.throttled(pause: .milliseconds(10), cost: .milliseconds(20)) == .milliseconds(200))
        #expect(KernelLinks.throttled(pause: .seconds(1), cost: .milliseconds(20)) == .seconds(1))
        // The daemon was suspended for an hour in the midst of a look.
        #expect(KernelLinks.throttled(pause: .milliseconds(10), cost: .seconds(3_600)) == .seconds(10))
    }
}
