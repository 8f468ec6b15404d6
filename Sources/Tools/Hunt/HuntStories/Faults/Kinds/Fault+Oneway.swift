extension Fault.Kind {
    package static let oneway = Self(
        name: "oneway",
        noun: "one-way cut",
        isUsual: true,
        needs: [.links],
        targets: .direction,
        amount: nil,
        // The receiver keeps serving reads, but misses new writes.
        weight: { $0.reads ? 3 : 1 },
        effect: .block,
        beginning: { "nothing passes \($0.way) for \($0.length)" },
        ending: { $0.linksRecover }
    )
}
