/// The two units that lead from a published port to a node's own, through systemd-socket-proxyd(8).
struct SystemdProxy {
    let cluster: String
    /// The unit that starts and stops the nodes of the host.
    let target: String
    let node: String
    let outer: Int
    let inner: Int

    /// No role has a dot in its name, so this is never the name of a node's unit.
    private var name: String { "\(cluster)-port.\(outer)" }
    var socket: String { "\(name).socket" }

    var files: [(path: String, text: String)] {
        let head = """
            [Unit]
            Description=Published port \(outer) of \(node) of the cluster \(cluster)
            PartOf=\(target)
            """
        let listener = """
            \(head)

            [Socket]
            ListenStream=127.0.0.1:\(outer)

            """
        let service = """
            \(head)
            Requires=\(socket)

            [Service]
            ExecStart=/lib/systemd/systemd-socket-proxyd 127.0.0.1:\(inner)
            DynamicUser=yes

            """
        return [(socket, listener), ("\(name).service", service)]
    }
}
