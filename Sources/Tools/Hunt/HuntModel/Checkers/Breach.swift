/// A broken promise, as one look at a cluster shows it.
package struct Breach: Equatable, Sendable {
    /// The kind of property that is violated. It decides whether a later look can withdraw the breach.
    package enum Property: Equatable, Sendable {
        /// Something wrong has happened, and no wait undoes it.
        case safety
        /// The nodes do not hold what they should, but may still catch up.
        case convergence
        /// A node does not answer, but may still recover.
        case availability(node: Int)
    }

    /// The name of the promise in reports, such as `acknowledged`.
    package let promise: String
    package let property: Property
    package var text: String
    /// The requests that show the breach.
    package let witnesses: [ClientRequest]
    /// What hunt.yaml may have got wrong, if the breach turns out to need no fault.
    package var advice: String?
    /// Whether the user's own code has found the breach. If a life without faults ends so, that code is suspected first.
    package var isUsersVerdict = false

    package init(of promise: String, _ property: Property, _ text: String, witnesses: [ClientRequest] = []) {
        (self.promise, self.property, self.text, self.witnesses) = (promise, property, text, witnesses)
    }
}
