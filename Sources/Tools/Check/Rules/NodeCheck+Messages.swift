import Basics
import JSON
import Posix
import Transport
import WebSocket

/// What a node does with transactions.
extension NodeCheck {
    private static let poolLimits = JSONLimits(bytes: 256 << 20, entries: 1 << 26)

    func survivesTransaction() throws(CheckError) {
        try survives { send(newTransaction().message, on: $0) }
    }

    func storesOnce() throws(CheckError) {
        try requireWorkInOwnFolder()
        let path = "\(node.folder ?? "")/transactions.json"
        guard try checking(FileInfo.ifExists(at: path)) != nil else {
            throw .impossible("the node has no transactions.json")
        }
        let client = try connect()
        let (first, second) = (newTransaction(), newTransaction())
        for message in [first.message, first.message, second.message] { send(message, on: client) }
        var stored: [Int]?
        let isStored = try wait(lookingEvery: Self.pause) { () throws(CheckError) in
            // The program may be in the middle of writing.
            guard let text = try? TextDecoder.decode(File.read(path, limitInBytes: Self.poolLimits.bytes)),
                (try? JSONValue(parsing: text, limits: Self.poolLimits))?.array != nil
            else { return false }
            stored = transactions.numbers(in: text)
            return stored?.contains(second.number) == true
        }
        guard isStored, let stored else {
            throw broken(
                "\(node.name)/transactions.json is a JSON array that contains both transactions",
                butGot: [stored == nil ? "the file is not a JSON array" : "the last transaction is missing"]
            )
        }
        let counts = [first.number, second.number].map { number in stored.count { $0 == number } }
        guard counts == [1, 1] else {
            throw broken(
                "\(node.name)/transactions.json contains each of the two transactions once",
                butGot: ["the first \(times(counts[0])), the second \(times(counts[1]))"],
                mistake: counts == [2, 1] ? .duplicateAccepted : nil
            )
        }
    }

    private func times(_ count: Int) -> String { count == 1 ? "once" : "\(count) times" }

    func passesOn() throws(CheckError) {
        let peers = [try listen(), try listen()]
        for peer in peers { try introduce(peer) }
        let transaction = newTransaction()
        send(transaction.message, on: try connect())
        _ = try wait { peers.allSatisfy { $0.copies[transaction.number] != nil } }
        try waitQuietly()
        let counts = peers.map { $0.copies[transaction.number] ?? 0 }
        guard counts == [1, 1] else {
            throw broken(
                "the transaction arrives once at each of its two new peers",
                butGot: zip(peers, counts).map { "\(times($1)) at \($0.address)" }
            )
        }
    }

    func endsLoops() throws(CheckError) {
        let peer = try listen()
        try introduce(peer)
        let client = try connect()
        let (known, next) = (newTransaction(), newTransaction())
        send(known.message, on: client)
        _ = try wait { peer.copies[known.number] != nil }
        try waitQuietly()
        let before = peer.copies[known.number] ?? 0
        send(known.message, on: client)
        send(known.message, on: client)
        // Send a second transaction as a marker: once it arrives, the node has handled the earlier ones.
        send(next.message, on: client)
        _ = try wait { peer.copies[next.number] != nil }
        try waitQuietly()
        let more = (peer.copies[known.number] ?? 0) - before
        guard more == 0 else {
            throw broken(
                "the node gets the first transaction three times, but passes it on to \(peer.address) only once",
                butGot: ["\(before + more) copies"],
                mistake: .duplicateAccepted
            )
        }
    }
}

/// Checks that a node survives bad input and failing peers.
extension NodeCheck {
    private static let longMessageBytes = 1_000_000

    /// Checks that the node still answers on another connection, whatever it does with the one that misbehaves.
    private func survives(_ misbehave: (Client) throws(CheckError) -> Void) throws(CheckError) {
        let witness = try connect()
        let client = try connect()
        try misbehave(client)
        client.connection.ping()
        _ = try wait { client.pongCount > 0 || client.hasEnded }
        // The message may have its effect a little later than the answer to the ping.
        try waitQuietly()
        witness.connection.ping()
        _ = try wait { witness.pongCount > 0 || witness.hasEnded }
        if witness.hasEnded {
            let exit = try control?.condition().lastExit
            throw broken(
                "\(node.name) keeps running",
                butGot: [exit.map { "the program exits (\($0))" } ?? "all connections end"]
            )
        }
        if witness.pongCount == 0 { throw broken("\(node.name) answers a ping", butGot: ["no answer"]) }
    }

    func survivesUnknownType() throws(CheckError) {
        try survives { send(Array(#"{"type":"WEATHER","data":{"tomorrow":"rain"}}"#.utf8), on: $0) }
    }

    func survivesBrokenJSON() throws(CheckError) {
        try survives { send(Array(#"{"type":"TRANSACTION","data":{"amount":"#.utf8), on: $0) }
    }

    func survivesBinary() throws(CheckError) {
        try survives {
            send([0x00, 0xFF, 0x80, 0x7F], on: $0, .binary, as: "the bytes 00 ff 80 7f, as a binary message")
        }
    }

    func survivesLongMessage() throws(CheckError) {
        let padding = String(repeating: "a", count: Self.longMessageBytes)
        let message: JSONValue = ["type": "HANDSHAKE", "data": [], "padding": .string(padding)]
        try survives {
            send(message.bytes(), on: $0, as: #"{"type":"HANDSHAKE","data":[],"padding":"aaa… a million times"}"#)
        }
    }

    func survivesVanishingPeer() throws(CheckError) {
        try survives { client throws(CheckError) in
            transcript.sent.append("the first 10 of 100 bytes of a text message; then the connection breaks")
            // A masked text frame of 100 bytes (RFC 6455, section 5.2) whose mask is zero.
            let frame = OutputChunk()
            frame.append([0x81, 0x80 | 100, 0, 0, 0, 0] + Array(#"{"type":"T"#.utf8))
            client.connection.send(frames: frame)
            try waitQuietly(Self.pause)
            client.connection.drop()
        }
    }

    func survivesTransactionWhileDialling() throws(CheckError) {
        let peer = try listen()
        peer.stallsHandshake = true
        let client = try connect()
        sendHandshake([peer.address], on: client)
        _ = try wait { !peer.incoming.isEmpty }
        defer { answerHandshakes(of: peer) }
        try survives { send(newTransaction().message, on: $0) }
    }
}
