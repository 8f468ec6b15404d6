import ClusterConfig
import Supervision

/// A port number in a text, and the node that it belongs to.
///
/// Ports from placeholders carry a mark, unless an override fixes them. Other numbers count as ports of nodes only behind
/// a loopback address.
struct PortMention {
    /// We mark a port by adding this number to its distance from `base_port`. A node's own port also gets ``ownMark``.
    /// Arithmetic such as `{{port - 1}}` moves the result by less than ``reach``, so we still recognise it.
    private static let mark = 9_000_000_000_000
    private static let ownMark = 2 * reach
    private static let reach = 100_000

    /// The port belongs to the node with this number. That node need not exist.
    let number: Int
    /// 0 for the port of the mesh, 1 for the first name in `worker.ports`.
    let index: Int
    /// Whether the port was written as the node's own.
    let isOwn: Bool
    /// Whether the node's override sets the port, so that it is the same in every place.
    private(set) var isFixed = false

    static func marked(_ number: Int, isOwn: Bool) -> Int { mark + (isOwn ? ownMark : 0) + number }

    /// Returns nil for a number that is not the port of a node.
    init?(_ digits: Substring, _ plan: ClusterPlan, followsLoopback: Bool) {
        guard let value = Int(digits) else { return nil }
        if plan.hosts == .shared, let owner = plan.name(withOwnPort: value)?.number, owner <= plan.nodes {
            number = owner
            index = 0
            isOwn = false
            isFixed = true
            return
        }
        let isMark = (Self.mark - Self.reach..<Self.mark + Self.ownMark + Self.reach).contains(value)
        guard isMark || followsLoopback else { return nil }
        isOwn = isMark && value >= Self.mark + Self.ownMark - Self.reach
        let distance = isMark ? value - Self.mark - (isOwn ? Self.ownMark : 0) : value - plan.basePort
        index = max(0, distance - 1) / NamedPort.distance
        number = distance - index * NamedPort.distance
        let node = NodeName(number)
        guard isMark || plan.contains(node) && index <= plan.worker(of: node).ports.count else {
            return nil
        }
    }
}

/// The character that stands for `{{host}}` in a text. It is one of Unicode's last plane, which is for private use.
struct HostMark {
    static let own = HostMark(node: nil)
    private static let first: UInt32 = 0x10_0000

    /// The number of the node; nil for the node whose text it is.
    let node: NodeName?

    var text: String { Unicode.Scalar(Self.first + UInt32(node?.number ?? 0)).map { String($0) } ?? "" }
}

extension HostMark {
    /// Returns nil for any other character.
    init?(_ scalar: Unicode.Scalar) {
        guard scalar.value >= Self.first else { return nil }
        node = scalar.value == Self.first ? nil : NodeName(Int(scalar.value - Self.first))
    }
}

extension ClusterPlan {
    /// Returns a node's settings with marks in place of its host, and of the ports that follow from `base_port`.
    func marked(_ name: NodeName, isOwn: Bool) -> NodeSettings {
        var settings = node(name)
        settings.host = HostMark(node: isOwn ? nil : name).text
        settings.exportedName = exportedName(of: name)
        if settings.worker.port == nil {
            let mark = PortMention.marked(name.number, isOwn: isOwn)
            if settings.usualPort == nil { settings.port = mark } else { settings.usualPort = mark }
        }
        let host = hosts == .separate ? settings.host : NodeSettings.sharedHost
        settings.address = "\(settings.usesWebSocket ? "ws" : "http")://\(host):\(settings.port)"
        return settings
    }
}
