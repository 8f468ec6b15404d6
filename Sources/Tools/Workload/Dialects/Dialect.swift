import Basics
import ClusterConfig
import ControlAPI
import HuntModel

/// The way in which the clients of a hunt talk to nodes. ``HuntPlan`` chooses one, and no other code asks which it is.
package protocol Dialect {
    var traits: DialectTraits { get }
    var valueTraits: ValueTraits { get }

    /// Sends a request to a node, and finishes the exchange with its answer.
    func send(_ request: NodeRequest, from client: WorkloadClient, for exchange: Exchange)
    /// Returns the operation that a node gets for one of a story. A counter, for example, gets an amount instead of the value.
    func operation(sentFor operation: ClientOperation, key: String) -> ClientOperation
    /// Returns the request of a call in one line, so that a user can try it by hand.
    func text(of call: Call, at node: NodeSettings) -> Sentence
    /// Returns what to do about a call that has failed without any fault.
    ///
    /// - Parameter wait: how long the hunt has tried; nil if more time cannot help.
    func advice(on call: Call, afterWaiting wait: Duration?) -> String
    /// Returns a breach with its ``Breach/leniency``, if the protocol has rules of its own that would let it pass.
    func qualified(_ breach: Breach, in history: History) -> Breach
}

/// What `send` and `bench` have to know of a dialect, beyond what a hunt does.
package struct ValueTraits {
    /// Whether each read starts a process.
    package var readsByCommand = false
    /// Whether a read may find other values than words such as `v12`.
    package var findsAnyValue = false
    /// How much larger a transaction is than the value in it; 0 if values are not sent as transactions.
    package var envelopeBytes = 0
}

extension Dialect {
    var valueTraits: ValueTraits { ValueTraits() }

    func operation(sentFor operation: ClientOperation, key: String) -> ClientOperation { operation }
    func qualified(_ breach: Breach, in history: History) -> Breach { breach }

    func adviceToTryByHand(hint: String? = nil, afterWaiting wait: Duration?) -> String {
        let slowness = wait.map {
            let time = ReadableText.duration(seconds: $0.seconds)
            return "The hunt has waited \(time); if the nodes need longer, raise `settle` in hunt.yaml"
        }
        return ["Start the cluster with `supervisor up`, and try the request by hand", hint, slowness].compactMap(
            \.self
        )
        .joined(separator: "\n")
    }
}

/// An operation on a key, addressed to one node.
package struct NodeRequest {
    let operation: ClientOperation
    let key: String
    let node: NodeSettings
}
