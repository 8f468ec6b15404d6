enum WorkloadLimits {
    static let planBytes = 1 << 20
    static let answerBytes = 4 << 20
    static let poolBytes = 16 << 20
    static let keys = 1...100
    /// How many processes of `client` a node may get, and the default.
    static let processes = 1...100
    static let usualProcesses = 5
    /// How many redirections a request follows.
    static let redirections = 5
    /// How long the command of `keep` may take.
    static let checkTime: Duration = .seconds(60)
}
