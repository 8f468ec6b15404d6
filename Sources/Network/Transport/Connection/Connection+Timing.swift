import Basics
import EventLoop
import Posix

/// Timeouts, with one timer per connection. Most deadlines are postponed again and again, so a postponement leaves the
/// timer alone: it fires early and is then scheduled again.
extension Connection {
    /// Makes sure that the timer fires no later than the next deadline.
    func rearmTimer() {
        let deadline = deadline
        guard deadline < timer?.time ?? .distantFuture else { return }
        cancelTimer()
        // A strong capture of self alone needs no allocation. The end of the connection cancels the timer.
        let id = transport.loop.schedule(at: deadline) { self.timerFired() }
        timer = (id, deadline)
    }

    func cancelTimer() {
        if let timer { transport.loop.cancel(timer.id) }
        timer = nil
    }

    /// When the current phase times out; the distant future if it does not.
    private var deadline: Instant {
        let limits = transport.limits
        switch phase {
        case .connecting, .opening:
            return dial.map { min($0.began + limits.dialTimeout, $0.nextAttemptAt) } ?? .distantFuture
        case .webSocket:
            return min(session?.pointee.nextTick ?? .distantFuture, overdueSince + limits.overdueTimeout)
        case .readingRequest:
            // While the client is still receiving the last answer, only a stall counts.
            return stalledSince == .distantFuture ? phaseDeadline : stalledSince + limits.stallTimeout
        case .exchanging:
            return phaseDeadline
        case .streaming where exchange?.allowsPauses == true:
            return phaseDeadline
        case .answering, .streaming, .lingering:
            return min(phaseDeadline, stalledSince + limits.stallTimeout)
        case .closed:
            return .distantFuture
        }
    }

    private func timerFired() {
        timer = nil
        let now = transport.loop.now
        guard deadline <= now else {
            rearmTimer()
            return
        }
        switch phase {
        case .connecting where deadline == dial?.nextAttemptAt: raceNextCandidate()
        case .connecting, .opening: finish(.dialFailed("no answer within \(transport.limits.dialTimeout)"))
        case .webSocket: tickSession(now)
        case .readingRequest where stalledSince == .distantFuture: requestTimedOut()
        case .readingRequest, .answering, .streaming: finish(.tooSlow)
        case .exchanging where isRequestStillLeaving(): expectResponse()
        case .exchanging, .lingering, .closed: finish(.timedOut)
        }
    }

    /// Returns whether a request is slowly on its way: the server has received more of it since the last check, but not
    /// all. Its response cannot be late yet.
    private func isRequestStillLeaving() -> Bool {
        // Ignore an error here: the connection is about to time out anyway.
        guard let unacknowledged = try? socket?.unacknowledgedBytes() else { return false }
        let hasProgressed = sendProgress.recordProgress(unacknowledged: unacknowledged)
        let wasLeaving = client?.isRequestLeaving == true
        let isLeaving = unacknowledged + output.count > 0
        client?.isRequestLeaving = isLeaving
        // If the last bytes have arrived since the previous check, the server gets the whole timeout once more.
        return hasProgressed && (isLeaving || wasLeaving)
    }

    private func requestTimedOut() {
        if exchange?.requests.isIdle == true {
            finish(.timedOut)
        } else {
            refuse(status: 408, message: "the request was not complete in time", end: .timedOut)
        }
    }

    private func tickSession(_ now: Instant) {
        if overdueSince + transport.limits.overdueTimeout <= now {
            closeOverdue()
            return
        }
        // Ignore an error here: the next read reports a broken socket.
        if let unacknowledged = try? socket?.unacknowledgedBytes(), probeForSlowReader(unacknowledged: unacknowledged) {
            session?.pointee.heard(at: now)
        }
        switch session?.pointee.tick(now) {
        case .sendControlFrames:
            queueControlFrames()
            sendProgress.queuedPing(backlog: output.count)
        case .drop: finish(.session(session?.pointee.outcome ?? .lost))
        case .wait, nil: break
        }
        rearmTimer()
    }

    /// Records the progress of the output, and returns whether that explains a missing pong: the peer is still
    /// receiving the output before the last ping, or this side is not reading. Returns false for a peer that receives
    /// nothing at all.
    private func probeForSlowReader(unacknowledged: Int) -> Bool {
        let hasProgressed = sendProgress.recordProgress(unacknowledged: unacknowledged)
        return hasProgressed && (!sendProgress.pingHasArrived || !wantsToRead)
    }
}

/// How much of the output the other side has received. Distinguishes a slow reader, whose pongs are late, from a dead
/// one.
struct SendProgress {
    /// The number of bytes written to the socket.
    private(set) var written = 0
    /// The number of those bytes that the other side's system had acknowledged at the last check.
    private var acknowledged = 0
    /// The end of the last ping, as a count of bytes.
    private var endOfPing = 0

    mutating func wrote(_ count: Int) {
        written += count
    }

    /// Notes that a ping was queued, behind which `backlog` bytes wait, its own included.
    mutating func queuedPing(backlog: Int) {
        endOfPing = written + backlog
    }

    /// Whether the last ping has reached the other side's system.
    var pingHasArrived: Bool { acknowledged >= endOfPing }

    /// Records how many bytes the other side's system has not acknowledged.
    ///
    /// - Returns: whether it has acknowledged any since the last check.
    mutating func recordProgress(unacknowledged: Int) -> Bool {
        let before = acknowledged
        acknowledged = written - unacknowledged
        return acknowledged > before
    }
}
