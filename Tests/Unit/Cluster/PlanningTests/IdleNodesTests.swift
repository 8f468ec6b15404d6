import Basics
import Supervision
import TestSupport
import Testing

@testable import Planning

/// A linked store and app, and a dashboard that nobody calls.
struct IdleNodesTests {
    private let store = NodeName(1)
    private let app = NodeName(2)
    private let dashboard = NodeName(3)
    private var formation = ClusterFormation(isPartial: true)
    private var idle = IdleNodes()

    init() {
        for name in [store, app, dashboard] {
            formation.nodeAdded(name, reach: .webSocket, isNative: false)
            formation.readinessChanged(name, isReady: true)
        }
        formation.linkOpened(from: app, to: store)
    }

    /// Returns whether the mesh is formed at each of these seconds.
    private mutating func advance(to seconds: Int..., hasFaults: Bool = false) -> [Bool] {
        seconds.map {
            let isComplete = formation.readyCount == 3
            idle.advance(&formation, to: .origin + .seconds($0), isComplete: isComplete, hasFaults: hasFaults)
            return formation.links == formation.linksExpected
        }
    }

    @Test mutating func aRestartWaitsForTheOldLinksButNotForTheIdleNode() {
        #expect(advance(to: 0, 1, 2) == [false, false, true])
        formation.processEnded(app)
        #expect(advance(to: 3) == [true])
        formation.readinessChanged(app, isReady: true)
        #expect(advance(to: 4) == [false])
        formation.linkOpened(from: app, to: store)
        #expect(advance(to: 4) == [true])
    }

    @Test mutating func aLinkThatAFaultHasCutGetsLongerToReturn() {
        #expect(advance(to: 0, 2) == [false, true])
        idle.faultsBegin(in: &formation)
        formation.linkClosed(from: app, to: store)
        #expect(advance(to: 3, 100, hasFaults: true) == [false, false])
        #expect(advance(to: 100, 109, 110) == [false, false, true])
    }

    @Test mutating func aNodeThatKeepsCrashingIsNotExcused() {
        #expect(advance(to: 0, 2) == [false, true])
        idle.crashed(dashboard)
        #expect(advance(to: 3, 8) == [false, false])
        idle.crashed(dashboard)
        #expect(advance(to: 8, 17, 18) == [false, false, true])
    }

    @Test mutating func nodesAreExpectedAgainOnceTheirStoreIsReady() {
        formation.readinessChanged(store, isReady: false)
        #expect(advance(to: 0, 2) == [false, true])
        formation.readinessChanged(store, isReady: true)
        #expect(advance(to: 3) == [false])
    }
}
