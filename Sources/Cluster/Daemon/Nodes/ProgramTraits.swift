import ClusterConfig

/// What the daemon may assume of a node's program. It knows the built-in node, and assumes nothing of any other.
struct ProgramTraits {
    /// It is installed beside the supervisor, and no file of the user's is a part of it.
    var comesWithSupervisor = false
    /// It starts no other process.
    var isSingleProcess = false
    /// It dates the lines of its log, and never truncates the file.
    var keepsOwnLog = false
    /// It never pauses its heartbeats, so that silence proves a hang.
    var isSilentOnlyIfHung = false
    /// It tells its peers its address, and learns of other members from them.
    var discoversPeers = false
    /// It links as `mesh.topology` says, and serves the clients of the mesh.
    var carriesMesh = false
    /// It stands still from ``Signal/stopIsComing`` until the next signal.
    var canBeHeld = false
    /// It never switches to another user.
    var keepsUser = false

    fileprivate static let builtIn = ProgramTraits(
        comesWithSupervisor: true,
        isSingleProcess: true,
        keepsOwnLog: true,
        isSilentOnlyIfHung: true,
        discoversPeers: true,
        carriesMesh: true,
        canBeHeld: true,
        keepsUser: true
    )
}

extension NodeSettings {
    var traits: ProgramTraits {
        var traits = isBuiltIn ? .builtIn : ProgramTraits()
        if mesh.validator != nil { traits.isSingleProcess = false }
        return traits
    }
}

extension NodeProgram {
    var traits: ProgramTraits { isBuiltIn ? .builtIn : ProgramTraits() }
}
