import ControlAPI

extension Fault.Kind {
    package static let pause = Self(
        name: "pause",
        noun: "pause",
        isUsual: true,
        needs: [],
        targets: .node,
        amount: nil,
        weight: { _ in 1 },
        effect: .nodes(
            Fault.NodeEffect(
                process: .paused,
                evidence: .acceptance,
                begin: { fault, others in others.twin == nil ? [APICall(.pause, on: fault.node)] : [] },
                end: { fault, others in others.twin == nil ? [APICall(.resume, on: fault.node)] : [] }
            )
        ),
        beginning: { "\($0.who) is paused for \($0.length)" },
        ending: { "\($0.names) resumes" }
    )
}
