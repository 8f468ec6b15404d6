import ControlAPI
import Gossip
import HTTP1
import Hashing
import Posix
import Transport

/// Answers the HTTP requests that read transactions: one of them, the feed, or the whole pool.
extension Worker {
    // MARK: One transaction

    /// Returns the text of a stored transaction; nil if the pool has none with this id.
    func transaction(withID text: String) throws(SystemCallError) -> [UInt8]? {
        guard let id = TransactionID(hexadecimal: text) else { return nil }
        let location = node.pool.location(of: id) ?? node.formerIDs.current(for: id).flatMap(node.pool.location)
        guard let location, location.isStored else { return nil }
        return try readPool(at: location.offset, count: Int(location.count))
    }

    /// Returns why ``transaction(withID:)`` has found nothing.
    func absence(ofTransaction text: String) -> Sentence {
        guard TransactionID(hexadecimal: text) != nil else {
            return "\"\(text.prefix(80))\" is not the id of a transaction; an id has 64 hexadecimal digits"
        }
        let isBehind = node.catchUpGoal(now: loop.now) != nil
        return "\(node: settings.name) has no transaction \(text)" + (isBehind ? ", but it is still catching up" : "")
    }

    func sendTransaction(withID id: String, on connection: Connection) {
        do {
            guard let text = try transaction(withID: id) else {
                return connection.respondError(status: 404, code: "not_found", absence(ofTransaction: id).plain)
            }
            connection.respond(.json, text + [UInt8(ascii: "\n")])
        } catch {
            poolCannotBeRead(error)
            connection.respondError(status: 503, code: "unavailable", "cannot read transactions.json: \(error)")
        }
    }

    // MARK: The feed

    func beginFeed(_ head: HTTPRequestHead, on connection: Connection) {
        let request: FeedRequest
        do {
            request = try FeedRequest(head)
        } catch {
            return connection.respondError(status: 400, code: "bad_request", error.description)
        }
        guard hasRoomForReader else { return connection.refuse(.tooManyReaders) }
        beginFeed(request, head, at: request.start, on: connection)
    }

    /// - Parameter earlier: why the feed does not start at the client's cursor.
    private func beginFeed(
        _ request: FeedRequest,
        _ head: HTTPRequestHead,
        at start: FeedStart,
        after earlier: UnknownCursor? = nil,
        on connection: Connection
    ) {
        locate(start, request.filter, for: connection.id) { [unowned self] result in
            switch (result, request.restart) {
            case (.failure(.unknownCursor(let problem)), let restart?):
                beginFeed(request, head, at: restart, after: problem, on: connection)
            case (.failure(let refusal), _):
                connection.refuse(refusal)
            case (.success(let position), _):
                let cursor = cursors.cursor(at: position, in: node.pool)
                let fields = feedFields(for: request, head, cursor: cursor.description)
                connection.beginStream(fields, isFinite: !request.follows, allowingPauses: true)
                guard head.method != "HEAD" else { return connection.endStream() }
                connection.stream(request.preamble(at: cursor, refusal: earlier?.description))
                readers.add(reader(for: request, from: position, on: connection))
            }
        }
    }

    private func reader(for request: FeedRequest, from start: Int, on connection: Connection) -> FeedReader {
        let reader = FeedReader(
            connection,
            format: request.format,
            positions: start..<(request.follows ? Int.max : node.storedCount),
            filter: request.filter,
            limit: request.limit,
            now: loop.now
        )
        if request.wantsCaughtUp { reader.caughtUpNotice = FeedReader.CaughtUpNotice() }
        return reader
    }

    private func feedFields(for request: FeedRequest, _ head: HTTPRequestHead, cursor: String) -> HTTPFields {
        var fields = HTTPFields([
            ("Content-Type", request.contentType), ("Cache-Control", "no-store"), (FeedRequest.startField, cursor),
            // Unless told otherwise, nginx holds a response back until a buffer is full.
            ("X-Accel-Buffering", "no"),
        ])
        fields.add(ignored: head.queryNames(besides: FeedRequest.parameterNames))
        if head.fields["Origin"] != nil { fields.add("Access-Control-Expose-Headers", FeedRequest.startField) }
        return fields.readable(byOriginOf: head.fields)
    }

    // MARK: The whole pool

    func sendPool(on connection: Connection) {
        connection.beginStream(.json.readable(byOriginOf: connection.requestFields), isFinite: true)
        downloads[connection.id] = PoolDownload(end: poolFile.end)
        continueDownload(on: connection)
    }

    func sendPoolHead(on connection: Connection) {
        connection.beginStream(.json.readable(byOriginOf: connection.requestFields))
        connection.endStream()
    }

    /// Sends the next pieces of the pool file until the connection's backlog is full.
    func continueDownload(on connection: Connection) {
        guard var download = downloads[connection.id] else { return }
        do {
            while connection.backlog < transport.limits.highMark, let piece = try download.next(from: poolFile) {
                connection.stream(piece)
            }
        } catch {
            poolCannotBeRead(error)
            downloads[connection.id] = nil
            connection.drop()
            return
        }
        downloads[connection.id] = download.isDone ? nil : download
        if download.isDone { connection.endStream() }
    }
}

extension Connection {
    fileprivate func refuse(_ refusal: FeedRefusal) {
        respondError(status: refusal.status, code: refusal.code, refusal.description)
    }
}
