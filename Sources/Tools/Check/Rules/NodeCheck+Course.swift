import Basics
import ClusterConfig
import ClusterFiles
import JSON
import Posix
import WebSocket

/// The ten checks of the teaching network.
extension NodeCheck {
    private static let maxFileBytes = 1 << 20

    private func address(ofNode number: UInt16) -> String {
        if loopback.hosts == nil { return "ws://localhost:\(node.address.port - 1 + number)" }
        return (nodes.map { "ws://\($0.address.hostField)" } + standIns.map(\.address))[Int(number) - 1]
    }

    func namesKnownPeers() throws(CheckError) {
        let path = "\(node.folder ?? "")/known-peers.json"
        let isThere = try checking(FileInfo.ifExists(at: path)) != nil
        let text = isThere ? try checking(File.read(path, limitInBytes: Self.maxFileBytes)) : []
        let present =
            isThere
            ? withUsualPorts(String(decoding: TextDecoder.decode(text), as: UTF8.self)) : "there is no such file"
        // The node has got the addresses of its mesh in place of those in the user's file, which may be wrong.
        let written = control?.original.knownPeers.map { String(decoding: $0, as: UTF8.self) }
        let expected: JSONValue = .array([1, 3].map { .string(withUsualPorts(address(ofNode: $0))) })
        for text in [written, present].compactMap(\.self) where (try? JSONValue(parsing: text)) != expected {
            throw broken(
                "\(node.name)/known-peers.json contains \(expected.text())",
                butGot: text.prefix(500).split(separator: "\n").map(String.init)
            )
        }
    }

    /// Replaces the ports of the nodes by those that they have in the user's own cluster.
    private func withUsualPorts(_ text: String) -> String {
        guard let usual = control?.original.port else { return text }
        let own = Int(node.address.port)
        return (0..<3).reduce(text) { $0.replacing("localhost:\(own + $1)", with: "localhost:\(usual + $1)") }
    }

    func acceptsFirst() throws(CheckError) {
        if case .never(let failure) = start {
            var finding = failure.finding(expected: "\(node.name) runs, and accepts a connection at \(node.address)")
            finding.hint = failure.hint
            throw .broken(finding)
        }
        _ = try connect()
    }

    func acceptsSecond() throws(CheckError) { try accepts(nodes[1]) }
    func acceptsThird() throws(CheckError) { try accepts(nodes[2]) }

    /// Gives up early if the program keeps crashing beside its peers, as one with a fixed port does.
    private func accepts(_ other: CheckedNode) throws(CheckError) {
        var (client, crash): (Client, String?) = (dial(other), nil)
        _ = try wait(Self.startTimeout, lookingEvery: Self.pause) { () throws(CheckError) in
            if client.hasEnded { (client, crash) = (dial(other), try control?.repeatedCrash()) }
            return client.isOpen || crash != nil
        }
        if client.isOpen { return }
        throw broken(
            "\(other.name) accepts a WebSocket connection at \(other.address)",
            butGot: [crash].compactMap(\.self)
        )
    }

    func dialsNewAddress() throws(CheckError) {
        let peer = try listen()
        do {
            try introduce(peer)
        } catch .broken(var finding) where peer.incoming.isEmpty {
            finding.mistake = try misspelling()
            // The other spellings matter to the reader only if they may have ended the program.
            if try exitDuringRule() != nil { finding.sent = transcript.sent.lines }
            throw .broken(finding)
        }
    }

    /// Finds out whether the node reacts to another spelling of HANDSHAKE.
    private func misspelling() throws(CheckError) -> GossipMistake? {
        // Try other spellings only on a node that the supervisor has started, because an unknown type may crash the
        // program.
        guard control != nil, try exitDuringRule() == nil else { return nil }
        let client = try connect()
        let trials = [(type: "handshake", peer: try listen()), (type: "Handshake", peer: try listen())]
        for (type, peer) in trials { sendHandshake([peer.address], on: client, type: type) }
        let answered = { trials.first { !$0.peer.incoming.isEmpty } }
        _ = try wait(Self.timeout / 4) { answered() != nil }
        return answered().map { .wrongCase($0.type) }
    }

    func namesItself() throws(CheckError) {
        let peer = try listen()
        // On separate hosts, `localhost` would lead each peer to itself.
        let hosts = loopback.hosts == nil ? nil : [node.address.host, node.name]
        let namesItself = try introduce(peer).compactMap { try? WebSocketURL($0) }.contains { address in
            address.port == node.address.port && hosts?.contains(address.host) ?? true
        }
        let hint = hosts.map { _ in "End the list with your own address, ws://HOST:PORT, from these two variables." }
        guard namesItself else { throw broken("a HANDSHAKE whose data contains \(node.address)", hint: hint) }
    }

    func namesOpenAddress() throws(CheckError) {
        let first = try listen()
        try introduce(first)
        guard try introduce(listen()).contains(first.address) else {
            throw broken("a second HANDSHAKE whose data contains \(first.address), which is still connected")
        }
    }

    func omitsClosedAddress() throws(CheckError) { try omitsAddress(closedPolitely: true) }

    /// Checks that the node no longer names a peer whose connection has ended.
    func omitsAddress(closedPolitely: Bool) throws(CheckError) {
        // The second peer listens from the start, because it could otherwise get the port that the first has closed.
        let (first, second) = (try listen(), try listen())
        try introduce(first)
        try close(first, politely: closedPolitely)
        try waitQuietly()
        let addresses = try introduce(second)
        // Bring the lost peer back, so that later checks do not fail because of it.
        try resume(first)
        guard !addresses.contains(first.address) else {
            throw broken("a second HANDSHAKE without \(first.address), whose connection has ended")
        }
    }

    /// Skips a rule about what the program writes into the node's folder, if the program runs elsewhere.
    func requireWorkInOwnFolder() throws(CheckError) {
        if node.directory != nil { throw .impossible("the program runs in its `directory`, not in the node's folder") }
    }

    func hasEqualFolders() throws(CheckError) {
        try requireWorkInOwnFolder()
        // Programs that are just starting have not written anything yet.
        for node in nodes { _ = try connect(to: node) }
        let folders = nodes.compactMap(\.folder)
        var difference: String?
        let areEqual = try wait(lookingEvery: Self.pause * 4) {
            do throws(SystemCallError) {
                difference = try FolderComparison.difference(between: folders)
            } catch {
                // Retry after an error, because a program may be replacing a file just now.
                difference = "\(error)"
            }
            return difference == nil
        }
        guard areEqual else {
            throw broken("the folders of the three nodes hold the same files", butGot: [difference ?? ""])
        }
    }

    func namesAllThree() throws(CheckError) {
        let wanted = nodes.indices.map { address(ofNode: UInt16($0) + 1) }
        for node in nodes {
            var missing = wanted
            // The nodes may still be dialling each other.
            let namesAll = try wait(lookingEvery: Self.pause * 4) { () throws(CheckError) in
                let named = try introduce(listen(), to: node)
                missing = wanted.filter { !named.contains($0) }
                return missing.isEmpty
            }
            guard namesAll else {
                throw broken("a HANDSHAKE of \(node.name) whose data contains \(missing.joined(separator: ", "))")
            }
        }
    }
}

/// Compares the folders of nodes.
enum FolderComparison {
    private static let maxDepth = 32
    private static let maxFiles = 10_000
    private static let maxFileBytes = 256 << 20

    /// Returns the first difference; nil if there is none.
    static func difference(between folders: [String]) throws(SystemCallError) -> String? {
        guard let first = folders.first else { return nil }
        let files = try paths(in: first)
        for other in folders.dropFirst() {
            let (name, otherName) = (Self.name(of: first), Self.name(of: other))
            let others = try paths(in: other)
            if let file = files.first(where: { !others.contains($0) }) { return "\(otherName) has no \(file)" }
            if let file = others.first(where: { !files.contains($0) }) { return "\(name) has no \(file)" }
            for file in files {
                let isEqual = try areEqual("\(first)/\(file)", "\(other)/\(file)")
                if !isEqual { return "\(file) is not the same in \(name) and \(otherName)" }
            }
        }
        return nil
    }

    private static func name(of folder: String) -> String { String(folder.split(separator: "/").last ?? "") }

    private static func areEqual(_ one: String, _ other: String) throws(SystemCallError) -> Bool {
        guard try FileInfo(at: one).sizeInBytes == FileInfo(at: other).sizeInBytes else { return false }
        return try File.read(one, limitInBytes: maxFileBytes)
            == File.read(other, limitInBytes: maxFileBytes)
    }

    /// Whether the file differs from node to node by its nature: the settings, and what the supervisor writes.
    private static func isIndividual(_ name: String) -> Bool {
        [".env", NodeTemplate.idFile, NodeTemplate.filesRecord, NodeTemplate.initRecord].contains(name)
            || NodeTemplate.isLog(name)
    }

    /// Returns the paths of the regular files, sorted, except those that the hook `init` has made.
    private static func paths(in root: String) throws(SystemCallError) -> [String] {
        var files: [String] = []
        var folders = [(path: "", level: 0)]
        while let (folder, level) = folders.popLast(), files.count < maxFiles {
            for name in try Directory.list("\(root)/\(folder)") where !isIndividual(name) {
                let path = folder.isEmpty ? name : "\(folder)/\(name)"
                switch try FileInfo.ifExists(at: "\(root)/\(path)")?.kind {
                case .folder: if level < maxDepth { folders.append((path, level + 1)) }
                case .regular: if try !InitRecord(in: root).hasFile(path) { files.append(path) }
                case .symbolicLink, .special, nil: break
                }
            }
        }
        return files.sorted()
    }
}
