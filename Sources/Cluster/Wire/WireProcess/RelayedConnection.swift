import Basics
import ControlAPI
import EventLoop
import Posix
import WireModel

/// A connection between two programs. Its two ends forward the bytes; here is what happens to both at once.
final class RelayedConnection {
    let id: Int
    private unowned let wire: WireProcess
    let dialler: RelayEnd
    let accepter: RelayEnd
    /// The protocol that the daemon was told.
    private(set) var knownForm: StreamProtocol?
    /// Whether a fault has cut the link: nothing passes any more, and both programs see the end of the connection.
    private(set) var isCut = false

    init(_ id: Int, _ wire: WireProcess, dialler: RelayEnd, accepter: RelayEnd) {
        self.id = id
        self.wire = wire
        self.dialler = dialler
        self.accepter = accepter
    }

    var ends: [RelayEnd] { [dialler, accepter] }

    func begin() throws(SystemCallError) {
        do {
            try dialler.begin(self, peer: accepter)
            try accepter.begin(self, peer: dialler)
        } catch {
            close()
            throw error
        }
    }

    /// Reports the protocol if it is new, and soon the recorded messages.
    func report() {
        let form = accepter.stream.form == .webSocket ? .webSocket : dialler.stream.form
        if form != knownForm, let form {
            knownForm = form
            wire.report(.speaks(id: id, form))
        }
        wire.recorded()
    }

    /// Resets the connection for both programs.
    func reset() {
        dialler.reset()
        accepter.reset()
        close()
    }

    func closeIfDone() {
        if dialler.isDone, accepter.isDone { close() }
    }

    private func close() {
        dialler.close()
        accepter.close()
        wire.closed(self)
    }

    /// Cuts the connection, or releases the bytes that wait because of earlier faults.
    func apply(_ faults: Faults) {
        if faults.isCut(dialler.link.from, dialler.link.to) { return cut() }
        accepter.hasten(dialler.link)
        dialler.hasten(accepter.link)
    }

    /// Ends the connection for both programs, in order, because a fault has cut the link.
    private func cut() {
        guard !isCut else { return }
        isCut = true
        // The cut does not affect a connection that one side has closed and that has no data left to deliver.
        if !ends.contains(where: \.isGone) || ends.contains(where: \.hasOutput) { dialler.link.note(.cut) }
        for end in ends {
            end.discard()
            end.resume()
            end.finish()
        }
        // Report the end of the link now, because the programs may take a while to close their connections.
        wire.report(.closed(id: id))
        wire.loop.schedule(after: RelayLimits.cutTimeout) { [weak self] in self?.reset() }
        closeIfDone()
    }
}
