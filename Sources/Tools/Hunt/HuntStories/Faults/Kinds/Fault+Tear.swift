import ControlAPI

extension Fault.Kind {
    package static let tear = Self(
        name: "tear",
        noun: "torn message",
        isUsual: true,
        needs: [.links],
        targets: .message,
        amount: nil,
        weight: { _ in 1 },
        effect: .tear,
        beginning: {
            "the link breaks for \($0.length), "
                + ($0.traffic.hasSingleMessages
                    ? "and \($0.subject) does not get through" : "in the middle of \($0.subject)")
        },
        ending: { "\($0.names) can reach each other again" }
    )
}
