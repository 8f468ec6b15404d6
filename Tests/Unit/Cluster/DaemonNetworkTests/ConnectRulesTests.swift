import ClusterConfig
import ControlAPI
import Testing

@testable import DaemonNetwork

@Suite struct ConnectRulesTests {
    private var rules = ConnectRules(start: .independent)

    private mutating func dial(_ from: Int, _ to: Int, cut: LinkCut? = nil, ready: Int? = nil) -> ConnectRules.FirstStep
    {
        rules.connectCalled(from: "node-\(from)", to: "node-\(to)", cut: cut) { $0.number != ready }
    }

    @Test(arguments: MeshPolicy.StartOrder.allCases) mutating func aCutDecidesAlone(start: MeshPolicy.StartOrder) {
        rules = ConnectRules(start: start)
        let steps = [dial(2, 1, cut: .refused), dial(1, 2, cut: .silent), dial(2, 1)]
        #expect(steps == [.refuse, .hang, .dialTarget])
    }

    @Test mutating func eachProcessIsRefusedOnceByEachLaterNode() {
        let steps = [dial(2, 10), dial(2, 10), dial(2, 3), dial(10, 2)]
        #expect(steps == [.refuse, .dialTarget, .refuse, .dialTarget])
        rules.processStarted(of: "node-2")
        let afterRestart = dial(2, 10)
        #expect(afterRestart == .refuse)
    }

    @Test mutating func aDialThatWasCutDoesNotCountAsTheFirst() {
        let steps = [dial(1, 2, cut: .silent), dial(1, 2)]
        #expect(steps == [.hang, .refuse])
    }

    @Test(arguments: [1, 2]) mutating func aFirstDialPassesOnceEitherNodeIsReady(ready: Int) {
        let steps = [dial(1, 2, ready: ready), dial(1, 2)]
        #expect(steps == [.dialTarget, .dialTarget])
    }

    @Test mutating func nodesThatStartTogetherAreNotRefused() {
        rules = ConnectRules(start: .together)
        let step = dial(1, 2)
        #expect(step == .dialTarget)
    }

    @Test func onlyAKnownPeerThatMayStillListenIsAwaited() {
        let together = ConnectRules(start: .together)
        #expect(together.targetRefused(isStarting: true, isKnownPeer: true, listensOnOtherLoopback: false) == .hold)
        #expect(together.targetRefused(isStarting: false, isKnownPeer: true, listensOnOtherLoopback: false) == .refuse)
        #expect(together.targetRefused(isStarting: true, isKnownPeer: false, listensOnOtherLoopback: false) == .refuse)
        #expect(together.targetRefused(isStarting: true, isKnownPeer: true, listensOnOtherLoopback: true) == .refuse)
        #expect(rules.targetRefused(isStarting: true, isKnownPeer: true, listensOnOtherLoopback: false) == .refuse)
    }
}
