/// A source that calls a closure whenever its descriptor is ready.
package final class CallbackSource: EventSource {
    private let handler: () -> Void

    package init(_ handler: @escaping () -> Void) {
        self.handler = handler
    }

    package override func ready(_ readiness: Readiness) { handler() }
}
