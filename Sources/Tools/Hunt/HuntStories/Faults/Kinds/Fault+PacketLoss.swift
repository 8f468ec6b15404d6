import ControlAPI

extension Fault.Kind {
    package static let packetLoss = Self(
        name: "packet-loss",
        noun: "packet-loss fault",
        isUsual: true,
        needs: [.links],
        targets: .directionOrAll,
        amount: .share,
        weight: { _ in 1 },
        effect: .impair(.loss) { link, fault in
            // A link has one kind of loss, and message loss wins.
            if link.loss == 0 { link.retransmits = true }
            link.loss = max(link.loss, fault.share)
        },
        beginning: {
            switch $0.traffic {
            case .connections: "\($0.amount) % of the packets \($0.way) have to be sent again"
            case .datagrams: "\($0.amount) % of the packets \($0.way) are lost; only TCP sends them again"
            case .messages: messageLoss.beginning($0)
            }
        },
        ending: { $0.linksRecover }
    )
}
