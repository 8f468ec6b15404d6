/// Passes events to a handler one at a time, so that the handler is never entered while it runs.
///
/// If an event is posted while the handler is running, the queue stores it and delivers it later, in order. Otherwise
/// `post` calls the handler synchronously.
final class SerialQueue<Event> {
    private let handle: (Event) -> Void
    private let settle: () -> Void
    private var waiting: ArraySlice<Event> = []
    private var isBusy = false
    private var needsSettling = false

    /// - Parameter settle: does the work that several events may have made due.
    init(handle: @escaping (Event) -> Void, settle: @escaping () -> Void) {
        self.handle = handle
        self.settle = settle
    }

    func post(_ event: Event) {
        if isBusy { waiting.append(event) } else { run(from: event) }
    }

    /// Has `settle` called once, as soon as no event is waiting.
    func requestSettling() {
        needsSettling = true
        if !isBusy { run(from: nil) }
    }

    private func run(from first: Event?) {
        isBusy = true
        if let first { handle(first) }
        while true {
            while let event = waiting.popFirst() { handle(event) }
            guard exchange(&needsSettling, with: false) else { break }
            settle()
        }
        // A slice keeps the events that were taken from it alive.
        waiting = []
        isBusy = false
    }
}
