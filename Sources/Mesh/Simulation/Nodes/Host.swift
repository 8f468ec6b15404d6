import Basics
import Gossip

/// A simulated machine: a disk that survives crashes, and a node that does not.
struct Host: Sendable {
    let index: Int
    let address: NodeAddress
    let isNaive: Bool
    /// Whether the node is private: nobody can dial it, and it announces no address.
    let isPrivate: Bool
    /// The native node that runs here, or an idle one if there is none. The property is not optional, so that reading
    /// it never copies the node.
    var node: GossipNode
    var naive: NaivePeer?
    /// Whether a node runs here.
    private(set) var isUp = false
    /// Whether a start has been ordered but not yet executed.
    var isStarting = false
    /// Number of starts so far, which distinguishes the runs of the node.
    var incarnation: UInt64 = 0
    var disk = Disk()
    /// When the node wakes next.
    var wakesAt: Instant?
    /// The process is frozen until this instant, and its events wait.
    var pausedUntil = Instant.origin
    /// How far the node's clock is ahead.
    var clockOffset = Duration.zero
    /// Whether the process is killed while it writes its next batch.
    var crashesOnNextWrite = false
    /// The connections that the node is dialling, by its own identifier for each dial.
    var dials: [DialID: Int] = [:]
    /// The node's ends of its open connections.
    var endPoints: Set<EndPoint> = []
    /// Bytes of messages sent, including lost ones, and received.
    var bytesSent = 0
    var bytesReceived = 0

    init(index: Int, address: NodeAddress, isNaive: Bool, isPrivate: Bool) {
        self.index = index
        self.address = address
        self.isNaive = isNaive
        self.isPrivate = isPrivate
        node = Self.idleNode
    }

    private static var idleNode: GossipNode {
        GossipNode(.init(identity: NodeIdentity(id: "", incarnation: 0), address: nil, knownPeers: []), seed: 0)
    }

    var isNativeAndUp: Bool { isUp && !isNaive }

    var name: String { "node-\(index + 1)" }

    mutating func run(_ node: GossipNode) {
        self.node = node
        isUp = true
    }

    mutating func run(_ peer: NaivePeer) {
        naive = peer
        isUp = true
    }

    /// Ends the process: everything but the disk is lost.
    mutating func stop() {
        node = Self.idleNode
        naive = nil
        isUp = false
        crashesOnNextWrite = false
        pausedUntil = .origin
        wakesAt = nil
        dials = [:]
        endPoints = []
    }

    /// The node's ends of its open connections, oldest first.
    var sortedEndPoints: [EndPoint] { endPoints.sorted { $0.link.number < $1.link.number } }
}

/// A node's pool file: the numbers of its transactions in the order of their lines.
///
/// A killed process loses no written lines, since the kernel has them. A power cut may lose some or all lines written
/// since the last `fdatasync`. It also tears the line at the cut, which the restarted node removes.
struct Disk: Sendable {
    /// Delay between a write and its synchronisation, unless the node synchronises at once.
    static let synchronisationDelay = Duration.milliseconds(50)
    private static let absent = UInt8.max

    private(set) var lines: [Int32] = []
    /// Number of links that each transaction has crossed, by number of the transaction.
    private var hops: [UInt8] = []
    private var synchronised = 0
    private var synchronisesAt: Instant?

    var count: Int { lines.count }

    func has(_ number: Int) -> Bool { number < hops.count && hops[number] != Self.absent }

    /// Returns how many links a transaction on this disk has crossed; 0 if it was submitted here.
    func hop(of number: Int) -> Int { Int(hops[number]) }

    /// Appends a transaction.
    ///
    /// - Parameter isStrict: whether to synchronise at once.
    mutating func append(_ number: Int, hop: Int, isStrict: Bool, now: Instant) {
        synchronise(now: now)
        lines.append(Int32(number))
        if number >= hops.count {
            hops.append(contentsOf: repeatElement(Self.absent, count: number + 1 - hops.count))
        }
        hops[number] = UInt8(min(hop, Int(Self.absent) - 1))
        if isStrict {
            synchroniseNow()
        } else if synchronisesAt == nil {
            synchronisesAt = now + Self.synchronisationDelay
        }
    }

    mutating func synchroniseNow() { synchronised = lines.count }

    private mutating func synchronise(now: Instant) {
        guard let due = synchronisesAt, due <= now else { return }
        // All lines are older than `due`, since an append after `due` would have synchronised first.
        synchronised = lines.count
        synchronisesAt = nil
    }

    /// Simulates a power cut, which loses a random number of the last lines that were not synchronised.
    ///
    /// - Returns: the lost transactions.
    mutating func losePower(now: Instant, using random: inout some RandomNumberGenerator) -> [Int] {
        synchronise(now: now)
        synchronisesAt = nil
        let kept = Int.random(in: synchronised...lines.count, using: &random)
        let gone = lines[kept...].map(Int.init)
        lines.removeSubrange(kept...)
        synchronised = kept
        for number in gone { hops[number] = Self.absent }
        return gone
    }
}
