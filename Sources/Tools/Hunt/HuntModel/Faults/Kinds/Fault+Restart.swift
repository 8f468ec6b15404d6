extension Fault.Kind {
    /// Stops a node with its stop signal. This takes the place of an upgrade when one version is hunted alone.
    package static let restart = Self(
        name: "restart",
        noun: "orderly restart",
        isUsual: false,
        needs: [],
        targets: .node,
        amount: nil,
        weight: { _ in 1 },
        effect: .nodes(.stop(comeback: .unchanged)),
        beginning: { "\($0.who) is stopped, and starts again" },
        ending: { "\($0.node) starts again" }
    )
}
