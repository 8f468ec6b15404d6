extension Fault.Kind {
    /// Stops a node gracefully and starts it again. The hunt uses this instead of an upgrade when it tests one version.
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
        ending: { "\($0.firstNode) starts again" }
    )
}
