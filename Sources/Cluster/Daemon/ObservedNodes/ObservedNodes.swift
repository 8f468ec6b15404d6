import ControlAPI
import EventLoop
import Posix
import WireModel

/// What the drivers of programs with sockets share: the reader of their pools.
final class ObservedNodes: DriverGroup {
    private let pools: ProgramPools

    init(_ loop: EventLoop) throws(SystemCallError) {
        pools = try ProgramPools(loop: loop)
    }

    func makeDriver(for node: Node, _ observer: MeshObserver) -> (any NodeDriver)? {
        node.settings.program.isBuiltIn ? nil : ObservedNode(node, observer, pools)
    }

    // These programs run without a wire, too, and their drivers hand it nothing: the Interception does.
    func describe(in status: inout ClusterStatus) {}
    func requireWire() {}
    func received(_ report: PipeReport) {}
    func reset() {}
    func wireExited() {}
}
