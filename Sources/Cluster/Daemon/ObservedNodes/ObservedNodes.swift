import ControlAPI
import EventLoop
import Posix
import WireModel

/// Makes the drivers of programs that use sockets, and holds the ``ProgramPools`` that these drivers share.
final class ObservedNodes: DriverGroup {
    private let pools: ProgramPools

    init(_ loop: EventLoop) throws(SystemCallError) {
        pools = try ProgramPools(loop: loop)
    }

    func makeDriver(for node: Node, _ observer: MeshObserver) -> (any NodeDriver)? {
        node.settings.program.isBuiltIn ? nil : ObservedNode(node, observer, pools)
    }

    func describe(in status: inout ClusterStatus) {}

    // These programs have no pipes, and also run without a wire. The Interception looks after their sockets.
    func requireWire() {}
    func received(_ report: PipeReport) {}
    func reset() {}
    func wireExited() {}
}
