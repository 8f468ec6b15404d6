import Basics
import ClusterConfig
import ControlAPI
import Testing

@testable import Daemon

@Suite struct MeshTests {
    private var mesh: Mesh

    init() throws {
        let plan = try ClusterPlan.parse("worker: {command: [program]}", file: "cluster.yaml", variables: [:])
        mesh = Mesh(plan)
        for node in (1...3).map({ plan.node($0) }) {
            mesh.add(node)
            mesh.update(node.name, state: .ready)
        }
    }

    private mutating func link(_ a: Int, _ b: Int, isOpen: Bool = true) {
        mesh.observed(from: "node-\(a)", to: "node-\(b)", isOpen: isOpen)
        mesh.observed(from: "node-\(b)", to: "node-\(a)", isOpen: isOpen)
    }

    private mutating func isFormed(atSecond second: Int64) -> Bool {
        mesh.advance(to: Instant(nanoseconds: second * 1_000_000_000), hasDatagrams: false)
        return mesh.progress(during: nil).mesh.isFormed
    }

    @Test mutating func aStarIsFormedOnceItsLinksHaveSettled() {
        link(1, 2)
        link(1, 3)
        #expect([isFormed(atSecond: 0), isFormed(atSecond: 1), isFormed(atSecond: 2)] == [false, false, true])
    }

    @Test mutating func linksThatLeaveANodeOutNeverSettle() {
        link(1, 2)
        #expect([isFormed(atSecond: 0), isFormed(atSecond: 60)] == [false, false])
    }

    @Test mutating func aMeshThatWasFullHasToBeFullAgain() {
        for (a, b) in [(1, 2), (1, 3), (2, 3)] { link(a, b) }
        let wasFormed = isFormed(atSecond: 0)
        link(2, 3, isOpen: false)
        #expect([wasFormed, isFormed(atSecond: 1), isFormed(atSecond: 60)] == [true, false, false])
    }

    @Test mutating func programsThatMakeNoLinksAreFormedAfterAWhile() {
        mesh.awaitFirstLink(from: Instant(nanoseconds: 0))
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 2)] == [false, true])
    }
}
