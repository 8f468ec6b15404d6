import ControlAPI

extension Fault.Kind {
    /// Makes a node's NAT forget its mappings. Healing does not bring them back, so the program has to make new ones.
    package static let rebind = Self(
        name: "rebind",
        noun: "rebinding",
        isUsual: false,
        needs: [.nat],
        targets: .node,
        amount: nil,
        weight: { _ in 2 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .untouched,
                evidence: .acceptance,
                begin: { fault, _ in [APICall(.rebind, on: fault.node)] },
                end: { _, _ in [] }
            )
        ),
        beginning: { "the NAT of \($0.who) forgets its mappings" },
        ending: nil
    )
}
