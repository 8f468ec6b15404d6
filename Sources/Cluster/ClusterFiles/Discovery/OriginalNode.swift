import Basics
import ClusterConfig
import ControlAPI
import JSON
import Posix
import Supervision

/// A node-1 that the user has written. It runs in its place, and the other nodes are clones of it.
package struct OriginalNode {
    private static let name = NodeName.first
    private static let limitInBytes = 1 << 20

    /// What to run in the folder; nil if no program is recognised.
    package let command: [String]?
    /// The port in the folder's `.env`; nil if there is none.
    private let port: Int?

    /// Returns nil if there is no node-1, or if the supervisor has made it.
    package init?(_ layout: Layout) {
        let folder = layout.nodePath(Self.name)
        guard Self.kind(of: folder) == .folder, Self.kind(of: "\(folder)/\(FolderIdentity.fileName)") == nil else {
            return nil
        }
        command = Self.command(in: folder)
        // Ignore an unreadable `.env` here: `up` reports it.
        port = (try? DotEnv.load(from: folder))?["PORT"].flatMap { Int($0.prefix(while: \.isNumber)) }
    }

    // MARK: Recognising the program

    /// What to write into cluster.yaml, if there is a node-1 whose program is not recognised, and no such file.
    package static func advice(in layout: Layout) -> String? {
        guard let node = OriginalNode(layout), node.command == nil, kind(of: layout.configFile) == nil else {
            return nil
        }
        return """
            If \(layout.nodePath(name)) is a node that you have written, say in \(layout.configFile) how to run it, for example:

                template: node-1
                worker: {command: [java, Node]}

            Without these lines, the supervisor can work out the command only if node-1 contains \(recognised).
            """
    }

    /// What ``command`` is recognised by, for messages.
    package static let recognised =
        "index.js, index.mjs, main.py, an executable file `node`, or a package.json with a start script"

    /// Whether the cluster's directory is itself the folder of a node: `node-N` with a recognised program, and without
    /// cluster.yaml.
    package static func isNodeFolder(_ layout: Layout) -> Bool {
        let name = layout.directory.split(separator: "/").last.map(String.init) ?? ""
        return NodeName(text: name) != nil && kind(of: layout.configFile) == nil
            && command(in: layout.directory) != nil
    }

    static func command(in folder: String) -> [String]? {
        for command in [["node", "index.js"], ["node", "index.mjs"], ["python3", "main.py"]]
        where kind(of: "\(folder)/\(command[1])") == .regular { return command }
        if let program = info(of: "\(folder)/node"), program.kind == .regular, program.mode & 0o111 != 0 {
            return ["./node"]
        }
        let package = try? File.read("\(folder)/package.json", limitInBytes: limitInBytes)
        let description = package.flatMap { try? JSONValue(parsing: TextDecoder.decode($0)) }
        return description?["scripts"]?["start"]?.string == nil ? nil : ["npm", "start"]
    }

    private static func kind(of path: String) -> FileInfo.Kind? { info(of: path)?.kind }

    /// An unreadable file is not recognised; starting the program will report the error.
    private static func info(of path: String) -> FileInfo? { try? FileInfo(at: path, followingLinks: true) }

    // MARK: The plan

    /// The plan for a cluster of this node and its clones, whose ports follow that of the original.
    var plan: ClusterPlan {
        var plan = ClusterPlan()
        plan.template = .folder(Self.name.text)
        if let command { plan.worker.command = command }
        if let port, (Self.name.number + 1...65_535).contains(port) {
            plan.basePort = port - Self.name.number
            plan.pagePort = plan.basePort
        }
        return plan
    }

    /// Checks that the node can run by the plan in cluster.yaml.
    func check(_ plan: ClusterPlan, file: String) throws(APIError) {
        if plan.worker.command == ClusterPlan().worker.command, command == nil {
            throw APIError(
                .configuration,
                "\(file): cannot tell how to run the program in \(Self.name). Add a line such as "
                    + "`worker: {command: [java, Node]}`, or put one of these into that folder: \(Self.recognised)"
            )
        }
        let own = plan.overrides[Self.name]?.port
        let planned = own ?? plan.basePort + Self.name.number
        if let port, planned != port {
            let key = own == nil ? "base_port \(plan.basePort)" : "overrides.\(Self.name).port"
            throw APIError(
                .configuration,
                "\(file): \(key) gives \(Self.name) port \(planned), but its "
                    + ".env has PORT=\(port); delete one of the two lines"
            )
        }
    }
}
