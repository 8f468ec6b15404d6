import ClusterConfig

/// What the daemon may assume of a node's program. It knows the built-in node, and assumes nothing of any other.
package struct ProgramTraits {
    /// It is installed beside the supervisor, and no file of the user's is a part of it.
    package var comesWithSupervisor = false
    /// It starts no other process.
    package var isSingleProcess = false
    /// It dates the lines of its log, and never truncates the file.
    package var keepsOwnLog = false
    /// It never pauses its heartbeats, so that silence proves a hang.
    package var isSilentOnlyIfHung = false
    /// It tells its peers its address, and learns of other members from them.
    package var discoversPeers = false
    /// It links as `mesh.topology` says, and serves the clients of the mesh.
    package var carriesMesh = false
    /// It stands still from ``Signal/stopIsComing`` until the next signal.
    package var canBeHeld = false
    /// It never switches to another user.
    package var keepsUser = false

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
    package var traits: ProgramTraits {
        var traits = isBuiltIn ? .builtIn : ProgramTraits()
        if mesh.validator != nil { traits.isSingleProcess = false }
        return traits
    }
}

extension NodeProgram {
    package var traits: ProgramTraits { isBuiltIn ? .builtIn : ProgramTraits() }
}
