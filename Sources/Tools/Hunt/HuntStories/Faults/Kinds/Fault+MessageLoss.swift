import ControlAPI

extension Fault.Kind {
    /// Not a usual fault: a program may rely on TCP, which never drops a message from the middle of a connection.
    package static let messageLoss = Self(
        name: "message-loss",
        noun: "message-loss fault",
        isUsual: false,
        needs: [.links],
        targets: .directionOrAll,
        amount: .share,
        weight: { _ in 1 },
        effect: .impair(.loss) { link, fault in
            link.retransmits = false
            link.loss = max(link.loss, fault.share)
        },
        beginning: { "\($0.amount) % of the messages \($0.way) are lost" },
        ending: { $0.linksRecover }
    )
}
