import Checking
import ClusterConfig
import ClusterFiles
import ControlAPI
import Daemon
import Glibc
import JSON
import PlainText
import Posix
import Supervision

/// A mesh in a temporary directory, to try a program without touching the user's cluster.
///
/// Programs find their files by relative paths, and their modules by searching upwards: for node_modules, package.json,
/// go.mod or a Cargo workspace. So the temporary directory repeats the whole path to the user's own, with links to
/// everything else on each level, and nothing is written into the user's folders.
struct TemporaryMesh {
    static let nodeCount = 3
    private static let ports = 20_000..<32_000
    private static let mostAttempts = 200
    private static let pauseInMicroseconds: UInt32 = 5_000
    private static let mostEntries = 10_000
    private static let knownPeersFile = "known-peers.json"
    private static let largestFileInBytes = 1 << 20

    let layout: Layout
    let plan: ClusterPlan
    /// What the first node has in the user's own cluster.
    private(set) var original: NodeControl.Original
    /// Contains the cluster's directory and the template.
    private let root: String

    /// Creates the directory; nothing runs in it yet.
    ///
    /// - Parameter plan: the user's plan, which says what a node runs.
    init(for plan: ClusterPlan, in layout: Layout) throws(Failure) {
        let parent = CurrentProcess.environment()["TMPDIR"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? "/tmp"
        let name = "supervisor-check-" + String(UInt64.random(in: .min ... .max), radix: 36)
        root = "\(try reporting(Directory.canonicalPath(parent)))/\(name)"
        self.layout = Layout(directory: "\(root)/mesh" + (layout.directory == "/" ? "" : layout.directory))
        // The name decides whether links stay links.
        let template = "\(root)/\(plan.original == nil ? "template" : "node-1")"
        self.plan = Self.plan(for: plan, basePort: try Self.freeBasePort(), template: template)
        original = NodeControl.Original(port: plan.node(1).port, knownPeers: nil)
        try reporting(Directory.create(root, mode: 0o700))
        do {
            try linkFolders(above: layout)
            try reporting(Directory.create(self.layout.directory))
            try linkFiles(of: layout)
            try reporting(File.create(self.layout.configFile, with: Array(self.plan.yaml.utf8)))
            try copyTemplate(of: plan, in: layout)
        } catch {
            try delete()
            throw error
        }
    }

    /// Deletes everything. The daemon must have exited.
    func delete() throws(Failure) {
        _ = try reporting(Tree.delete(root))
    }

    func node(_ number: Int) -> NodeSettings { plan.node(number) }

    // MARK: The plan

    /// Returns the plan for the same program in three other nodes, which are restarted at once when they crash.
    private static func plan(for plan: ClusterPlan, basePort: Int, template: String) -> ClusterPlan {
        var own = ClusterPlan()
        own.name = "check"
        own.nodes = nodeCount
        own.basePort = basePort
        own.pagePort = nil
        own.wire = .off
        own.worker = plan.worker
        own.lists = plan.lists
        own.template = template
        own.lifecycle.backoff = Backoff(initial: .milliseconds(20), factor: 1, max: .milliseconds(100))
        own.lifecycle.limit = IntensityLimit(count: 1_000, within: .seconds(1))
        own.lifecycle.stop = StopPolicy(signal: .kill)
        return own
    }

    /// Returns a port above which there is a free one for each node, below those that the system gives to clients.
    private static func freeBasePort() throws(Failure) -> Int {
        for _ in 0..<mostAttempts {
            let base = Int.random(in: ports)
            if (1...nodeCount).allSatisfy({ isFree(UInt16(base + $0)) }) { return base }
        }
        throw Failure(.failed, "found no free ports from \(ports.lowerBound) to \(ports.upperBound)")
    }

    private static func isFree(_ port: UInt16) -> Bool {
        SocketAddress.loopbacks(port: port).allSatisfy { address in
            do throws(SystemCallError) {
                _ = try StreamSocket.listen(on: address, backlog: 1)
                return true
            } catch {
                return error.code != EADDRINUSE
            }
        }
    }

    // MARK: The files

    private func linkFolders(above user: Layout) throws(Failure) {
        var folder = ""
        for next in user.directory.split(separator: "/") {
            try reporting(Directory.create("\(root)/mesh\(folder)"))
            // Some folders, such as /home, may be entered but not read. Neither these nor huge ones are a project's.
            let names = (try? Directory.list("\(folder)/")) ?? []
            if names.count <= Self.mostEntries {
                try link(names.filter { $0 != next }, from: folder, to: "\(root)/mesh\(folder)")
            }
            folder += "/\(next)"
        }
    }

    private func linkFiles(of user: Layout) throws(Failure) {
        let names = try reporting(Directory.list(user.directory)).filter { name in
            let isNode = name.hasPrefix("node-") && NodeName.number(in: name) != nil
            return !isNode && name != "cluster.yaml" && "\(user.directory)/\(name)" != user.stateFolder
        }
        try link(names, from: user.directory, to: layout.directory)
    }

    private func link(_ names: [String], from folder: String, to own: String) throws(Failure) {
        guard names.count <= Self.mostEntries else {
            throw Failure(.failed, "\(folder) has \(names.count) entries; the limit is \(Self.mostEntries)")
        }
        for name in names { try reporting(Directory.createLink("\(own)/\(name)", to: "\(folder)/\(name)")) }
    }

    /// Creates the template from that of the user. Its known peers are nodes of the temporary mesh.
    private mutating func copyTemplate(of plan: ClusterPlan, in user: Layout) throws(Failure) {
        try reporting(Directory.create(self.plan.template))
        let source = user.path(of: plan.template)
        var knownPeers: [UInt8]?
        let isMissing = try reporting(FileInfo.ifExists(at: source, followingLinks: true)) == nil
        if isMissing, plan.template == ClusterPlan.noTemplate { return }
        if isMissing, plan.template == ClusterPlan().template {
            for file in DefaultTemplate.files where file.outputPath != Self.knownPeersFile {
                try reporting(File.create("\(self.plan.template)/\(file.path)", with: file.contents))
            }
            knownPeers = ownKnownPeers
        } else {
            let names = try reporting(Directory.list(source))
            do {
                try TemplateFolder.copy(of: plan, user, to: self.plan.template) { path in
                    path.hasPrefix(Self.knownPeersFile) || NodeTemplate.isLog(path)
                        || [NodeTemplate.idFile, NodeTemplate.filesRecord].contains(path)
                }
            } catch {
                throw Failure(error)
            }
            if plan.original != nil { try copyWholePool(from: source) }
            if names.contains(Self.knownPeersFile) {
                let path = "\(source)/\(Self.knownPeersFile)"
                let text = TextDecoder.decode(try reporting(File.read(path, limitInBytes: Self.largestFileInBytes)))
                original.knownPeers = text
                knownPeers = moved(text, from: plan.basePort)
            } else if names.contains("\(Self.knownPeersFile).template") {
                knownPeers = ownKnownPeers
            }
        }
        guard let knownPeers else { return }
        try reporting(File.create("\(self.plan.template)/\(Self.knownPeersFile)", with: knownPeers))
    }

    /// Copies transactions.json at a moment when it is whole: a node-1 that is running may be rewriting it in place.
    private func copyWholePool(from source: String) throws(Failure) {
        for _ in 0..<Self.mostAttempts {
            // The first copy stays if the file is missing, large, or never JSON.
            guard let pool = try? File.read("\(source)/transactions.json", limitInBytes: Self.largestFileInBytes) else {
                return
            }
            if (try? JSONValue(parsing: TextDecoder.decode(pool))) != nil {
                return try reporting(File.replace("\(plan.template)/transactions.json", with: pool))
            }
            usleep(Self.pauseInMicroseconds)
        }
    }

    /// The known peers as the template's `{{known_peers}}` gives them to a whole mesh.
    private var ownKnownPeers: [UInt8] {
        let addresses = plan.knownPeers(of: 1, existing: 1...Self.nodeCount)
        return JSONValue.array(addresses.map(JSONValue.string)).bytes()
    }

    /// Returns a list of addresses with the ports of this mesh in place of the user's. Any other text stays as it is.
    private func moved(_ text: [UInt8], from basePort: Int) -> [UInt8] {
        guard let addresses = (try? JSONValue(parsing: text))?.array?.map(\.string), !addresses.contains(nil) else {
            return text
        }
        let moved = addresses.compactMap(\.self).map { address -> String in
            let start = address.lastIndex { !$0.isNumber }.map(address.index(after:)) ?? address.startIndex
            let number = Int(address[start...]).map { $0 - basePort }
            guard let number, plan.nodeNumbers.contains(number) else { return address }
            return "\(address[..<start])\(plan.basePort + number)"
        }
        // Addresses of another range of ports would lead out of this mesh.
        return moved == addresses ? ownKnownPeers : JSONValue.array(moved.map(JSONValue.string)).bytes()
    }
}
