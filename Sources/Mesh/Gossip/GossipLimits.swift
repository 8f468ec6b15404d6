/// All limits and delays of the gossip state machine.
package struct GossipLimits: Sendable {
    /// Bytes of a node's name, and of an address that a peer names.
    package static let nameBytes = 255

    /// Bytes of one transaction's `data`.
    package var transactionBytes = 64 * 1024
    /// Nesting depth of a message's JSON.
    package var jsonDepth = 32
    /// Addresses in the address book. The same limit holds for addresses that wait to be tested.
    package var maxContacts = 4096
    /// Unproven addresses from one peer that the node dials at a time.
    package var testedPerSource = 32
    /// Bytes of all addresses in a HANDSHAKE, which may name each address twice.
    package var addressBytesPerMessage = 256 * 1024
    /// Dials in progress at a time.
    package var maxConcurrentDials = 128
    /// Transaction identities in one HAVE, WANT, GRAFT or IDS message.
    package var idsPerMessage = 512
    /// Number of transaction identities up to which a range is listed rather than divided.
    package var listedRange = 48
    /// Requested transactions that are remembered until they arrive. In a partial mesh, the same limit holds for
    /// announced transactions and for pending announcements.
    package var maxWanted = 8192
    /// Bytes of a transfer that the node sends to one peer before it turns to its other connections.
    package var pieceBytes = 128 * 1024
    /// Ranges and transactions that one transfer may visit beyond twice the pool's size.
    package var spareVisits = 1024

    /// Transactions that wait for the validator, from which on their senders have to wait too.
    package var awaitedVerdicts = 1024
    /// The number and the bytes of such transactions from which on further ones are refused.
    package var maxUnchecked = 128 * 1024
    package var maxUncheckedBytes = 32 << 20

    /// Pause before the first redial, which doubles up to ``maxRedialPause``. The pause is short, since nodes that
    /// start together dial each other before they listen, and a refused connection costs next to nothing.
    package var firstRedialPause: Duration = .milliseconds(10)
    package var maxRedialPause: Duration = .seconds(5)
    /// Share of a redial pause that always passes, even if a peer mentions the address.
    package var minRedialShare = 0.125
    /// Random variation of a redial pause in both directions, as a share of the pause.
    package var redialJitter = 0.25
    /// A link that lasted this long is redialled after the shortest pause.
    package var minStableLinkTime: Duration = .seconds(1)
    /// How long a learned address may fail before it is forgotten.
    package var forgetLearnedAfter: Duration = .seconds(60)
    /// How long the node waits to be dialled from an address that a native peer has mentioned, before it dials the
    /// address itself.
    package var dialGrace: Duration = .milliseconds(40)
    /// Additional wait if the other address sorts before this node's. The two nodes may have learned of each other at
    /// the same time, and would otherwise both dial.
    package var dialTieBreak: Duration = .milliseconds(10)

    /// Pause before HANDSHAKE is repeated on a dialled link. The pause doubles up to ``maxGreetingPause``, since a
    /// naive peer may never answer.
    package var firstGreetingPause: Duration = .seconds(1)
    package var maxGreetingPause: Duration = .seconds(5)

    /// Pause between the last change of the pool and a comparison with a peer.
    package var digestDelay: Duration = .milliseconds(100)
    /// Longest time without a comparison while the pool keeps changing. Pools then always differ by what is on its way,
    /// so a comparison takes much work and finds nothing, unless transactions were lost.
    package var maxDigestInterval: Duration = .seconds(10)
    /// The longest time without a comparison after the node has lost a peer, or a comparison has brought missing
    /// transactions.
    package var maxSuspectDigestInterval: Duration = .seconds(1)
    /// Pause between comparisons with a random peer while the pool does not change.
    package var idleDigestInterval: Duration = .seconds(10)
    /// How long a reconciliation may make no progress before another one may start. Each transaction that the node lacks
    /// adds ``sessionTimePerTransaction``, up to ``maxSessionTimeout``.
    package var sessionTimeout: Duration = .milliseconds(250)
    package var sessionTimePerTransaction: Duration = .microseconds(10)
    package var maxSessionTimeout: Duration = .seconds(3)
    /// How long to wait for the answer to WANT before asking another peer.
    package var wantTimeout: Duration = .seconds(1)
    /// Time to gather transactions of naive peers before announcing them to native ones.
    package var announceDelay: Duration = .milliseconds(20)

    /// Pause between the last change of a node's addresses and a reminder to its peers.
    package var reminderDelay: Duration = .milliseconds(500)
    /// Pause before the node sends all its addresses again to a peer that knows other ones.
    package var addressRepeatInterval: Duration = .seconds(10)
    /// Tunnels to private nodes that are remembered for each node.
    package var maxTunnels = 512
    /// Names in one list of a TUNNELS or SHUFFLE message.
    package var namesPerMessage = 512

    /// Size of the passive view per wanted neighbour.
    package var passivePerDegree = 6
    /// Neighbours of a private node in a partial mesh.
    package var neighboursOfPrivateNode = 3
    /// Addresses that a node of a partial mesh sends to a naive peer.
    package var addressesForNaive = 16
    /// Steps of a random walk through the mesh. This many are enough to reach any of tens of thousands of nodes.
    package var walkSteps = 6
    /// How long a newcomer keeps its free places for the neighbours that the walks bring: this many times as long as the
    /// answer to `join` took, and ``walkingTime`` at most. A walk and its two dials take about ten round trips.
    package var walkingRoundTrips = 24
    package var walkingTime: Duration = .milliseconds(500)
    /// Neighbourhood requests in progress at a time.
    package var maxRequests = 128
    /// Addresses in one SHUFFLE message, and pause between two such messages.
    package var shuffledAddresses = 8
    package var shuffleInterval: Duration = .seconds(10)
    /// Pause between two visits to a known peer that is not a neighbour. Visits reveal whether the mesh has split.
    package var visitInterval: Duration = .seconds(30)
    /// Pause after all known addresses have refused. The pause doubles up to ``maxHealingPause``.
    package var firstHealingPause: Duration = .milliseconds(100)
    package var maxHealingPause: Duration = .seconds(10)
    /// Time for a new link to become a neighbourhood. After that the node closes the link.
    package var settlingTime: Duration = .seconds(2)
    /// Time to gather identities before announcing them to lazy neighbours.
    package var lazyDelay: Duration = .milliseconds(50)
    /// How long the node waits for a neighbour to push an announced transaction before it requests the transaction.
    package var graftDelay: Duration = .milliseconds(150)
    /// A neighbour that has delivered new transactions before is pruned after it has pushed only duplicates for this
    /// long.
    package var pruneDelay: Duration = .milliseconds(100)
    /// Pushes that arrive within this time after PRUNE were probably on their way already.
    package var pruneSettling: Duration = .milliseconds(500)
    /// Transactions whose first sender is remembered, to recognise superfluous pushes.
    package var rememberedSenders = 4096

    package init() {}
}
