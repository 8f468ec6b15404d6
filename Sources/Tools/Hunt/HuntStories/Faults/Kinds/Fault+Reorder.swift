import ControlAPI

extension Fault.Kind {
    package static let reorder = Self(
        name: "reorder",
        noun: "reordering link",
        isUsual: true,
        needs: [.links, .datagrams],
        targets: .directionOrAll,
        amount: .share,
        weight: { _ in 1 },
        effect: .impair(.reorder) { link, fault in link.reordering = max(link.reordering, fault.share) },
        beginning: { "\($0.amount) % of the \($0.datagrams) \($0.way) arrive after the next one" },
        ending: { $0.linksRecover }
    )
}
