/// A guess about which stories are worth running. Each one can be switched off, to measure what it buys:
/// see docs/internals/hunt.md.
package enum Strategy: String, CaseIterable, Sendable {
    // MARK: Searching, besides stories with one fault

    /// Up to four faults at once.
    case mixtures
    /// Faults that outlast the program's timeouts.
    case stretches
    /// Many faults in a row, so that a program which starts slowly does not spend the hunt starting.
    case series
    /// Isolates the leader until another node takes over, to measure how long faults must last. If clients cannot tell
    /// which node leads, it isolates each node in turn.
    case absences
    /// Elections in which the requests for votes race.
    case elections
    /// Kills of a majority or of all nodes, sometimes again while they recover.
    case reboots
    /// Bursts of thousands of writes, before and during faults.
    case volume
    /// Many rounds of a small burst and a kill, for bugs that only one crash in a hundred hits.
    case crashRounds = "crash-rounds"
    /// Each operation is watched, and then played again with a crash at each of its steps.
    case points
    /// A power cut comes while an append crosses a sector boundary.
    case tears
    /// Clients read as fast as they can while others write, which crashes a program that lacks a lock.
    case collisions
    /// Faults that have often been idle begin at a message instead, or are drawn less often.
    case aims

    // MARK: Guessing the short story

    /// Only the crashes of a long story, with a write before each, where damage builds up over several restarts.
    case restarts
    /// A node is cut off and then read, whatever has caused the first stale read.
    case staleRead = "stale-read"
    /// Only the witnesses of the breach, and the faults next to them.
    case witnesses
    /// The witnesses beside a message, where the story has hit a moment by luck.
    case ordered
    /// Each of the usual races in an election, if messages show the breach.
    case usualRaces = "usual-races"
    /// The leader is cut off with a backlog of writes, where its log has stayed ahead of the others' by luck.
    case backlog
    /// New stories, because another one often hits the same bug more reliably.
    case fresh

    // MARK: Making a lucky story reliable

    /// A race or a burst is played several times.
    case rounds
    /// Each request waits for the one before.
    case inTurn = "in-turn"
    /// A slow disk and slow links widen the moment of a crash at a call on a file.
    case slowDisk = "slow-disk"
    /// All times are doubled.
    case slower
    /// The story waits for an election after its first fault has begun.
    case patient

    // MARK: Taking small steps

    case fewerFaults = "fewer-faults"
    /// Removes requests from the story. No other strategy does so if a breach has no witnesses, as with a command in
    /// `keep`.
    case fewerRequests = "fewer-requests"
    case smallerBursts = "smaller-bursts"
    case simplerFaults = "simpler-faults"
}
