import ControlAPI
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
            reset()
            throw error
        }
    }

    /// Reports the protocol if it is new, and soon the recorded messages.
    func report() {
        // `MessageStream` is a large struct. Passing single fields avoids copying it for every relayed message.
        let form = StreamProtocol.ofConnection(
            dialler: dialler.stream.form,
            accepter: accepter.stream.form,
            hasPlainHTTP: dialler.stream.hasPlainHTTP || accepter.stream.hasPlainHTTP
        )
        if form != knownForm, let form {
            knownForm = form
            wire.report(.speaks(id: id, form))
        }
        wire.recorded()
    }

    /// Resets the connection for both programs.
    func reset() {
        dialler.close(inOrder: false)
        accepter.close(inOrder: false)
        wire.closed(self)
    }

    func closeIfDone() {
        guard dialler.isDone, accepter.isDone else { return }
        dialler.close(inOrder: true)
        accepter.close(inOrder: true)
        wire.closed(self)
    }

    /// Cuts the connection, or releases the bytes that wait because of earlier faults.
    func apply(_ faults: Faults) {
        if faults.isCut(dialler.link.from, dialler.link.to) { return cut() }
        accepter.followFaults()
        dialler.followFaults()
    }

    /// Resets the connection because a fault has cut the link. After an orderly end, a program would take half of a
    /// stream for the whole.
    private func cut() {
        // The cut does not affect a connection that one side has closed and that has no data left to deliver.
        if !ends.contains(where: \.isGone) || ends.contains(where: \.hasOutput) { dialler.link.note(.cut) }
        reset()
    }
}
