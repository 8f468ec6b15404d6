/// Leaves the check to a command of the user's, which reads the history and may ask the nodes.
package struct CommandChecker: Checker {
    package let name = "command"
    package let promise = "the command of hunt.yaml succeeds"
    package let needs: CheckerNeeds

    package init(_ command: [String]) {
        needs = CheckerNeeds(command: command)
    }

    package func verdict(on observation: Observation) -> Verdict {
        guard let result = observation.commandResult, result.outcome == .refused else { return .kept }
        var breach = Breach(
            of: name,
            .convergence,
            "the hunt runs your check command (`keep` in hunt.yaml), and the command fails: \(result.text)"
        )
        breach.isUsersVerdict = true
        return .broken(breach)
    }
}
