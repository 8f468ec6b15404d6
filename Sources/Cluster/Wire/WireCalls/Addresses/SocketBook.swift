import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Knows which node is at an address, from the sockets that the nodes' programs have bound.
package final class SocketBook {
    /// Where something leads that a program dials or sends to.
    package struct Destination: Equatable {
        /// Nil for an address that belongs to no node.
        package let node: NodeName?
        /// The actual address.
        package internal(set) var address: SocketAddress
        /// The socket there; nil if the node has none, or if it is not a node's.
        let binding: Binding?
        /// Whether a socket is there that belongs to the copy, although the book lacks it.
        var isInCopy = false
        /// What a seal says of an address that belongs to no node.
        var verdict: SealGate.Verdict?
    }

    private struct Key: Hashable {
        let transport: IPProtocol
        let address: SocketAddress
        /// Whether the port is one of a copy's own, whose numbers may also be in use as actual ones.
        var isOfCopy = false
    }

    private struct Member {
        var ports: [Int]
        /// By actual address.
        var sockets: [Key: Binding] = [:]
        /// The keys of ``sockets``, oldest first.
        var order: [Key] = []
        /// The UDP ports on which the program has had several sockets; see ``SharedPort``.
        var sharedPorts: Set<UInt16> = []
        var outsideServers: Set<SocketAddress> = []
    }

    /// How many sockets of a node are remembered. Closing one is not intercepted, so the oldest ones make room.
    static let maxSockets = 4_096
    private static let maxRemarks = 32
    private static let maxOutsideServers = 4
    private static let maxOthers = 65_536

    package private(set) var loopback: Loopback
    /// The gate of the loopback's seal.
    private(set) var gate: SealGate?
    /// The seal around the nodes, if the programs are outside of it, as a test is.
    package var visitedSeal: Seal?
    /// Nil unless the programs are tests.
    var original: OriginalAddresses?
    /// Where the aliases come from in a book that gets no changes from the daemon.
    let recordedAliases: RecordedAliases?
    private(set) var toldAliases = AliasTable()
    package private(set) var remarks: [Remark] = []
    /// The nodes whose place in the network is not the usual one.
    package private(set) var places: [NodeName: NetworkPlace] = [:]
    /// The open connections that cross a NAT or a firewall, by their ids. A later daemon fills its tables from these.
    package private(set) var crossings: [Int: Crossing] = [:]
    /// Called with each change that is made here, and not with those that ``apply(_:)`` takes over.
    package var changed: (BookChange) -> Void = { _ in }
    private var members: [NodeName: Member] = [:]
    /// The sockets of all nodes, each by its published and by its actual address.
    private var index: [Key: Binding] = [:]
    /// The nodes that are expected at published addresses. The wildcard stands for all addresses of this machine.
    private var expected: [SocketAddress: NodeName] = [:]
    /// The port of a copy that each actual one has last stood for.
    private var askedPorts: [UInt16: UInt16] = [:]
    private var unixSockets: [String: NodeName] = [:]
    /// The Unix sockets of each node's previous process. A name that returns is neither random nor made from a pid.
    private var formerUnixSockets: [NodeName: Set<String>] = [:]
    private var services = MachineServices()
    var detours = Detours()
    var sinks = DatagramSinks()
    /// The ports from which nodes have dialled each other with a bound socket that lacks SO_REUSEADDR.
    var exclusiveSources: Set<UInt16> = []

    package init(_ loopback: Loopback = Loopback(), aliases: RecordedAliases? = nil) {
        recordedAliases = aliases
        self.loopback = loopback
        gate = loopback.seal.map(SealGate.init)
    }

    // MARK: Questions

    package var nodes: [NodeName] { members.keys.sorted() }

    func has(node: NodeName) -> Bool { members[node] != nil }

    /// Returns the sockets that a node has bound since its start, oldest first. It may have closed some of them.
    package func sockets(of node: NodeName) -> [Binding] {
        members[node].map { member in member.order.compactMap { member.sockets[$0] } } ?? []
    }

    func socket(of node: NodeName, _ transport: IPProtocol, actuallyAt address: SocketAddress) -> Binding? {
        members[node]?.sockets[Key(transport: transport, address: address)]
    }

    /// Returns the socket that gets what is sent to an actual address.
    package func socket(_ transport: IPProtocol, at address: SocketAddress) -> Binding? {
        Self.find(address) { index[Key(transport: transport, address: $0)] }
    }

    /// Returns whether a socket's node has bound its UDP port more than once.
    func hasSharers(_ socket: Binding) -> Bool {
        members[socket.node]?.sharedPorts.contains(socket.asked.port ?? 0) == true
    }

    /// Returns whether the kernel has chosen this port for a socket of a node.
    func isChosenByKernel(_ port: UInt16) -> Bool {
        index.values.contains { $0.actual.port == port && $0.asked.port == port }
    }

    /// Returns the UDP sockets that would receive a broadcast or a multicast to this port.
    func groupReceivers(on port: UInt16) -> [Binding] {
        members.values.flatMap(\.sockets.values).filter {
            $0.transport == .udp && $0.asked.port == port && $0.peer == nil
                && ($0.asked.isAny || $0.asked.isGroup)
        }.sorted { $0.node < $1.node }
    }

    func node(atUnixSocket path: String) -> NodeName? { unixSockets[path] }

    func hasFixedName(unixSocket path: String) -> Bool {
        unixSockets[path].flatMap { formerUnixSockets[$0] }?.contains(path) == true
    }

    /// Returns the node that listens at an actual address, or that is expected there.
    package func node(listeningAt address: SocketAddress) -> NodeName? {
        socket(.tcp, at: address)?.node ?? expectedNode(at: address)
    }

    /// Returns the same for a client, which may know a copy's nodes by their actual ports.
    func node(_ transport: IPProtocol, actuallyAt address: SocketAddress) -> NodeName? {
        if let node = socket(transport, at: address)?.node { return node == .client ? nil : node }
        guard let copy = loopback.copy else { return expectedNode(at: address) }
        return copy.ports.port(at: address.port ?? 0).flatMap { expectedNode(at: address.with(port: $0)) }
    }

    /// The first few servers outside the cluster that each node's process has talked to.
    package var outsideServers: [(node: NodeName, address: SocketAddress)] {
        members.flatMap { node, member in member.outsideServers.map { (node, $0) } }
    }

    func wants(outsideServer address: SocketAddress, of node: NodeName) -> Bool {
        members[node].map { $0.outsideServers.count < Self.maxOutsideServers && !$0.outsideServers.contains(address) }
            ?? false
    }

    /// Finds where an address leads for a program.
    ///
    /// - Parameter caller: the node whose `localhost` the program has; nil for a program outside all nodes.
    package func destination(_ dialled: SocketAddress, _ transport: IPProtocol, from caller: NodeName?) -> Destination {
        destination(dialled, transport, from: caller, through: gate)
    }

    /// - Parameter gate: that of the program's seal.
    func destination(_ dialled: SocketAddress, _ transport: IPProtocol, from caller: NodeName?, through gate: SealGate?)
        -> Destination
    {
        let port = dialled.port ?? 0
        var wanted = resolveAlias(dialled.asPeer, transport)
        if let node = node(behind: wanted) { return Destination(node: node, address: wanted, binding: nil) }
        if let caller, loopback.hosts != nil, dialled.asPeer.isLocalhost {
            let own = loopback.address(of: caller, port: port)
            if index[key(transport, published: own)] != nil || expected[own] != nil { wanted = own }
        }
        let binding = Self.find(wanted) { index[key(transport, published: $0)] }
        if let binding, isReplaced(binding, at: dialled.asPeer) {
            wanted = dialled.asPeer
        } else if let binding {
            let address = binding.actual.isAny ? wanted.with(port: binding.actual.port ?? 0) : binding.actual
            return Destination(node: binding.node, address: address, binding: binding)
        }
        if let copy = loopback.copy, wanted.port != 0, wanted.isOfThisMachine {
            return destination(wanted, transport, in: copy, through: gate)
        }
        guard loopback.copy == nil else { return destination(outside: wanted, transport, gate, closed: wanted) }
        if let node = expectedNode(at: wanted) {
            // Another program may hold the port of a node that does not listen yet.
            let actual = loopback.actual(wanted)
            return Destination(node: node, address: actual, binding: nil, verdict: gate?.verdict(on: actual, transport))
        }
        return destination(outside: loopback.actual(wanted), transport, gate, closed: loopback.actual(wanted))
    }

    /// Finds where an address leads that belongs to no node.
    ///
    /// - Parameter closed: where it leads if nobody has a socket there.
    private func destination(
        outside wanted: SocketAddress,
        _ transport: IPProtocol,
        _ gate: SealGate?,
        closed: SocketAddress
    )
        -> Destination
    {
        guard let verdict = gate?.verdict(on: wanted, transport) else {
            return Destination(node: nil, address: wanted, binding: nil)
        }
        var address = verdict == .vacant ? closed : wanted
        if verdict == .ofOriginal {
            let text =
                "the temporary nodes were not allowed to reach \(transport.rawValue.uppercased()) port \(wanted.port ?? 0), "
                + "because it belongs to the running cluster in \(gate?.seal.original ?? "")"
            remark(text, on: [], limitsFaults: false)
            // Nobody can listen on port 0.
            address = closed == wanted ? wanted.with(port: 0) : closed
        }
        return Destination(node: nil, address: address, binding: nil, isInCopy: verdict == .inside, verdict: verdict)
    }

    /// Returns whether the kernel has given the port of a node's closed socket to another program, whose traffic a NAT, a
    /// firewall or the client's faults would then drop. Asking the kernel is slow, so this asks only where they are involved.
    private func isReplaced(_ binding: Binding, at address: SocketAddress) -> Bool {
        guard loopback.gateways != nil || isGuarded(binding.node) || binding.node == .client,
            binding.origin == .sending || binding.origin == .kernel,
            loopback.node(at: address) == nil, let inode = try? TCPSocket.inode(serving: address, binding.transport)
        else { return false }
        return inode != binding.inode
    }

    /// Finds where an address of this machine leads in a copy, if no node has published it.
    private func destination(
        _ wanted: SocketAddress,
        _ transport: IPProtocol,
        in copy: Loopback.Copy,
        through gate: SealGate?
    ) -> Destination {
        let port = wanted.port ?? 0
        let node = expectedNode(at: wanted)
        var assigned = copy.ports.actual(of: port)
        // A socket that the wire has connected has an actual address as its peer.
        if assigned == nil,
            port == copy.closedPort || copy.ports.port(at: port) != nil || socket(transport, at: wanted) != nil
        {
            let binding = socket(transport, at: wanted)
            return Destination(node: binding?.node ?? node, address: wanted, binding: binding)
        }
        // A held connection needs the actual port before the node listens. If none is free, the node's `bind` fails too.
        if assigned == nil, node != nil, transport == .tcp { assigned = try? copy.ports.assign(port) }
        let actual = wanted.with(port: assigned ?? copy.closedPort)
        if assigned != nil, node != nil || (try? TCPSocket.inode(serving: actual, transport)) != nil {
            return Destination(node: node, address: actual, binding: nil, isInCopy: node == nil)
        }
        if gate != nil {
            return node == nil
                ? destination(outside: wanted, transport, gate, closed: actual)
                : Destination(node: node, address: actual, binding: nil)
        }
        let access = services.access(to: wanted, transport, from: copy)
        if let text = access.remark, node == nil { remark(text, on: [], limitsFaults: false) }
        return Destination(
            node: node,
            address: access.isAllowed ? wanted : actual,
            binding: nil,
            isInCopy: access.isInCopy
        )
    }

    private func expectedNode(at address: SocketAddress) -> NodeName? {
        if let node = loopback.node(at: address), has(node: node) { return node }
        return Self.find(address) { expected[$0] }
    }

    /// Looks an address up as the kernel does: first by itself, then among the wildcards.
    private static func find<Value>(_ address: SocketAddress, _ look: (SocketAddress) -> Value?) -> Value? {
        if let exact = look(address) { return exact }
        let port = address.port ?? 0
        let wild = look(address.ipFamily.any.with(port: port)) ?? look(SocketAddress.IPFamily.ipv6.any.with(port: port))
        return wild != nil && address.isOfThisMachine ? wild : nil
    }

    // MARK: Changes

    package func record(_ change: BookChange) {
        apply(change)
        changed(change)
    }

    /// Records a remark that names no node, unless it is known.
    package func remark(
        _ text: String,
        on nodes: [NodeName],
        limitsFaults: Bool = true,
        isAboutSharedSocket: Bool = false
    ) {
        remark([.text(text)], on: nodes, limitsFaults: limitsFaults, isAboutSharedSocket: isAboutSharedSocket)
    }

    /// Records a remark, unless it is known.
    package func remark(
        _ parts: [SentencePart],
        on nodes: [NodeName],
        limitsFaults: Bool = true,
        isAboutSharedSocket: Bool = false
    ) {
        let alike = remarks.filter { $0.limitsFaults == limitsFaults }
        guard alike.count < Self.maxRemarks, !alike.contains(where: { $0.parts == parts }) else { return }
        let remark = Remark(
            parts: parts,
            nodes: nodes,
            limitsFaults: limitsFaults,
            isAboutSharedSocket: isAboutSharedSocket
        )
        record(.remark(remark))
    }

    /// Whether the nodes of a temporary copy use a Unix socket outside of it, which other copies would use too.
    package var hasSharedSocket: Bool { remarks.contains(where: \.isAboutSharedSocket) }

    /// Takes over a change that was made in the other book.
    package func apply(_ change: BookChange) {
        switch change {
        case .loopback(let new): (loopback, gate) = (new, new.seal.map(SealGate.init))
        case .added(let node, let ports):
            for port in members[node]?.ports ?? [] where !ports.contains(port) {
                let left = loopback.published(
                    SocketAddress.IPFamily.ipv6.any.with(port: UInt16(clamping: port)),
                    by: node
                )
                if expected[left] == node { expected[left] = nil }
            }
            members[node, default: Member(ports: ports)].ports = ports
            for port in ports.map(UInt16.init(clamping:)) {
                let wildcard = SocketAddress.IPFamily.ipv6.any.with(port: port)
                expected[loopback.published(wildcard, by: node)] = node
            }
        case .placed(let node, let place): places[node] = place == NetworkPlace() ? nil : place
        case .aliased(let node, let aliases): toldAliases.byNode[node] = aliases == NodeAliases() ? nil : aliases
        case .expected(let node, let address):
            if has(node: node), expected.count < Self.maxOthers { expected[address] = node }
        case .rebound, .unplugged: break
        case .crossed(let id, let crossing): crossings[id] = crossing
        case .bound(let binding): insert(binding)
        case .connected(let detour): detours.insert(detour)
        case .boundUnixSocket(let node, let path): if unixSockets.count < Self.maxOthers { unixSockets[path] = node }
        case .usedOutsideServer(let node, let address): members[node]?.outsideServers.insert(address)
        case .remark(let remark):
            if !remarks.contains(where: { $0.parts == remark.parts && $0.nodes == remark.nodes }) {
                remarks.append(remark)
            }
        case .exited(let node): closeSockets(of: node)
        case .removed(let node):
            closeSockets(of: node)
            members[node] = nil
            places[node] = nil
            toldAliases.byNode[node] = nil
            expected = expected.filter { $0.value != node }
        }
    }

    /// The changes that turn an empty book into this one.
    package var contents: [BookChange] {
        let nodes: [BookChange] =
            members.map { .added(node: $0.key, ports: $0.value.ports) } + toldAliases.byNode.map(BookChange.aliased)
        return [.loopback(loopback)] + nodes
            + expected.map { .expected(node: $0.value, $0.key) } + members.keys.flatMap(sockets).map(BookChange.bound)
            + unixSockets.map { .boundUnixSocket(node: $0.value, path: $0.key) } + remarks.map(BookChange.remark)
            + detours.all.map(BookChange.connected) + places.map { .placed(node: $0.key, $0.value) }
            + crossings.map(BookChange.crossed) + outsideServers.map(BookChange.usedOutsideServer)
    }

    private func key(_ transport: IPProtocol, published address: SocketAddress) -> Key {
        Key(transport: transport, address: address, isOfCopy: loopback.copy != nil)
    }

    private func keys(of binding: Binding) -> (published: Key, actual: Key) {
        let published = loopback.published(binding.asked, by: binding.node)
        return (
            key(binding.transport, published: published),
            Key(transport: binding.transport, address: binding.actual)
        )
    }

    private func insert(_ binding: Binding) {
        guard has(node: binding.node) else { return }
        if loopback.copy != nil { forgetEarlierUse(ofPortOf: binding) }
        let (published, actual) = keys(of: binding)
        // A socket that will dial from a port can share it with a listener, and two nodes can reserve the same port.
        if binding.origin == .reserved, let known = members[binding.node]?.sockets[actual], known.origin != .reserved {
            return
        }
        if binding.transport == .udp, binding.origin == .program, let other = index[published],
            (other.node, other.asked) == (binding.node, binding.asked), other.actual != binding.actual
        {
            members[binding.node]?.sharedPorts.insert(binding.asked.port ?? 0)
        }
        if let replaced = members[binding.node]?.sockets.updateValue(binding, forKey: actual) {
            removeFromIndex(replaced)
            // The kernel reuses the ports of closed sockets, and `SharedPort` has to know which socket is the newest.
            if binding.transport == .udp, binding.origin == .program, replaced.inode != binding.inode {
                members[binding.node]?.order.removeAll { $0 == actual }
                members[binding.node]?.order.append(actual)
            }
        } else {
            members[binding.node]?.order.append(actual)
        }
        if members[binding.node]?.order.count ?? 0 > Self.maxSockets { forgetOldSockets(of: binding.node) }
        if binding.origin == .reserved, index[actual]?.origin == .program { return }
        index[actual] = binding
        if binding.actual.isAny { forgetClosedSockets(behind: binding) }
        // Of a node's two sockets for IPv4 and IPv6, the first gets what is sent to its host.
        let first = index[published].flatMap { $0.node == binding.node && $0.asked != binding.asked ? $0 : nil }
        let isSecond =
            first.map { $0.actual == loopback.actual(published.address) && $0.actual != binding.actual } ?? false
        if !isSecond, !binding.asked.isGroup { index[published] = binding }
    }

    /// A wildcard gets a port only if it is free. So a client socket that had it on `localhost` is closed, and must not
    /// hide the wildcard.
    private func forgetClosedSockets(behind wildcard: Binding) {
        for family in [SocketAddress.IPFamily.ipv4, .ipv6] {
            let key = Key(transport: wildcard.transport, address: family.loopback.with(port: wildcard.actual.port ?? 0))
            if let closed = index[key], closed.origin == .sending || closed.origin == .kernel {
                removeFromIndex(closed)
            }
        }
    }

    /// A copy gives an actual port a new meaning only when all its sockets are closed.
    private func forgetEarlierUse(ofPortOf binding: Binding) {
        guard let actual = binding.actual.port, let asked = binding.asked.port, actual != asked,
            let earlier = askedPorts.updateValue(asked, forKey: actual), earlier != asked
        else { return }
        for node in nodes {
            forget(sockets(of: node).filter { $0.actual.port == actual && $0.asked.port == earlier }, of: node)
        }
    }

    /// Forgets a quarter of a node's sockets; first those that have only sent.
    private func forgetOldSockets(of node: NodeName) {
        let all = sockets(of: node)
        let byWorth = all.filter { $0.origin == .sending } + all.filter { $0.origin != .sending }
        forget(Array(byWorth.prefix(Self.maxSockets / 4)), of: node)
    }

    private func forget(_ bindings: [Binding], of node: NodeName) {
        for binding in bindings {
            members[node]?.sockets[keys(of: binding).actual] = nil
            removeFromIndex(binding)
        }
        let kept = members[node]?.sockets ?? [:]
        members[node]?.order.removeAll { kept[$0] == nil }
    }

    private func removeFromIndex(_ binding: Binding) {
        let (published, actual) = keys(of: binding)
        for key in [published, actual] where index[key] == binding { index[key] = nil }
    }

    private func closeSockets(of node: NodeName) {
        for binding in sockets(of: node) {
            removeFromIndex(binding)
            if binding.origin == .program { apply(.expected(node: node, keys(of: binding).published.address)) }
        }
        members[node] = members[node].map { Member(ports: $0.ports) }
        if case let own = unixSockets.filter({ $0.value == node }), !own.isEmpty {
            formerUnixSockets[node] = Set(own.keys)
        }
        unixSockets = unixSockets.filter { $0.value != node }
        // A copy restarts its nodes all the time, and never with another program.
        if loopback.copy == nil { remarks.removeAll { $0.nodes.contains(node) } }
    }
}
