import HuntModel
import HTTP1

extension Exchange {
    /// The size above which an answer may arrive in several pieces.
    private static let bytesInOnePiece = 2_000
    private static let quietTime: Duration = .milliseconds(50)

    /// Sends a line, and finishes when the whole lines that have come back match `yes` or `no`.
    ///
    /// Nothing marks the end of an answer whose `yes` matches an early line. So a read of a long one waits until the node has
    /// sent nothing for ``quietTime``.
    func send(line: String, port: NodePort, rules: AnswerRules) {
        let lineFeed = UInt8(ascii: "\n")
        var received: [UInt8] = []
        var isQuiet = false
        func answer(to bytes: ArraySlice<UInt8>) -> NodeAnswer? {
            bytes.lastIndex(of: lineFeed).flatMap { rules.answer(toMessage: AnswerText(bytes[...$0], isLines: true)) }
        }
        func conclude(_ call: SocketCall) {
            guard let answer = answer(to: received[...]) else { return }
            call.release()
            finish(answer)
        }
        SocketCall(Array(line.utf8) + (line.utf8.last == lineFeed ? [] : [lineFeed]), port: port, for: self) {
            [self] piece, call in
            received += piece
            isQuiet = false
            let mayGoOn =
                rules.purpose == .read && (manner.awaitsLastLine || received.count > Self.bytesInOnePiece)
                && received.dropLast().contains(lineFeed)
            guard !piece.isEmpty else { return mayGoOn ? conclude(call) : () }
            let problem =
                received.last == lineFeed
                ? "the answer matches neither `yes` nor `no`"
                : "this answer does not end with a line feed"
            let end = received.dropFirst(NodeAnswer.maxTextLength).suffix(NodeAnswer.searchedBytes)
            let text = AnswerText(received.prefix(NodeAnswer.maxTextLength) + end).plain
            remark = "\(problem): \(text)"
            unmatchedText = received.last == lineFeed ? text : nil
            unmatchedKey = received.last == lineFeed ? "yes" : nil
            guard mayGoOn else { return conclude(call) }
            timedOut = { [self] in
                isQuiet ? conclude(call) : fail("the answer is still arriving at its timeout", isTooLarge: true)
            }
            after(Self.quietTime) { [self, count = received.count] in
                guard received.count == count else { return }
                isQuiet = true
                if !manner.awaitsLastLine || answer(to: received.dropLast()) == nil { conclude(call) }
            }
        }
    }

    /// Sends an HTTP request, follows its redirections within the cluster, and finishes with the last response.
    func send(_ request: HTTPCall, rules: AnswerRules, among nodes: RedirectionTargets, hops: Int = 0) {
        send(request) { response in
            if let location = response.location,
                request.isRedirected(by: response.status, isRead: rules.purpose == .read)
            {
                return self.follow(location, response, request, rules, nodes, hops)
            }
            let answer = rules.answer(toStatus: response.status, body: response.body)
            guard response.mayBeTruncated, rules.content != .nothing else { return self.finish(answer) }
            // A node that answers again has outlived its first answer, so that one was whole.
            self.send(request) { _ in self.finish(answer) }
        }
    }

    private func follow(
        _ location: String,
        _ response: HTTPAnswer,
        _ request: HTTPCall,
        _ rules: AnswerRules,
        _ nodes: RedirectionTargets,
        _ hops: Int
    ) {
        let status = response.status
        // After 301 or 302 the node may have done the write, and only names a page to go to.
        let isUndone = rules.purpose == .read || status == 307 || status == 308
        func giveUp(_ reason: String, raw: NodeAnswer.Raw? = nil) {
            var answer = NodeAnswer(isUndone ? .refused : .unknown, "HTTP \(status) to \(location), \(reason)")
            answer.raw = raw
            finish(answer)
        }
        guard let (port, target) = nodes.resolve(location, from: request) else {
            return giveUp("which is not a node of the cluster")
        }
        guard isUndone || port.node != request.port.node else {
            guard rules.acknowledges(redirect: status, body: response.body) else {
                return giveUp(
                    "on the same node",
                    raw: NodeAnswer.Raw(response.body.plain, status: status, isHTTP: true)
                )
            }
            return finish(rules.answer(toStatus: status, body: response.body))
        }
        guard hops < WorkloadLimits.redirections else { return giveUp("after \(hops) redirections") }
        (isSent, redirectedTo) = (!isUndone, port.node)
        let next = HTTPCall(
            method: request.method,
            target: target,
            body: request.body,
            port: port,
            headers: request.headers
        )
        send(next, rules: rules, among: nodes, hops: hops + 1)
    }

    func send(_ request: HTTPCall, then: @escaping (HTTPAnswer) -> Void) {
        var parser = HTTPResponseParser(
            limits: HTTPLimits(bodyBytes: WorkloadLimits.answerBytes),
            method: request.method
        )
        var head: HTTPResponseHead?
        var content: [UInt8] = []
        SocketCall(request.bytes, port: request.port, for: self) { piece, call in
            var input = piece
            do throws(HTTPError) {
                while let event = try piece.isEmpty ? parser.inputEnded() : parser.next(&input) {
                    switch event {
                    case .head(let next): head = next
                    case .body(let bytes): content += bytes
                    case .end:
                        guard let head, head.status >= 200 else { continue }
                        call.release(nodeCloses: !head.keepsAlive || piece.isEmpty)
                        let (text, location) = (AnswerText(content), head.fields["Location"])
                        return then(
                            HTTPAnswer(
                                status: head.status,
                                body: text,
                                location: location,
                                mayBeTruncated: piece.isEmpty
                            )
                        )
                    }
                }
            } catch {
                if case .bodyTooLarge = error { return self.fail("\(error)", isTooLarge: true) }
                self.fail("not an HTTP response: \(error)")
            }
        }
    }
}
