import HuntModel
import HTTP1

/// A whole response.
struct HTTPAnswer {
    let status: Int
    let body: String
    /// Whether only the end of the connection marked its end. A node that dies while it answers looks the same.
    let mayBeTruncated: Bool
}

extension Exchange {
    /// Sends a line, and finishes when the whole lines that have come back match `yes` or `no`.
    func send(line: String, port: NodePort, rules: AnswerRules) {
        let lineFeed = UInt8(ascii: "\n")
        var received: [UInt8] = []
        SocketCall(Array(line.utf8) + (line.utf8.last == lineFeed ? [] : [lineFeed]), port: port, for: self) {
            piece,
            call in
            received += piece
            guard !piece.isEmpty else { return }
            let problem = received.last == lineFeed ? "neither yes nor no matches" : "no line feed follows"
            self.remark = "\(problem): \(AnswerRules.text(received.prefix(NodeAnswer.maxTextLength)))"
            guard let end = received.lastIndex(of: lineFeed),
                let answer = rules.answer(toMessage: AnswerRules.text(received[..<end]))
            else { return }
            call.hangUp()
            self.finish(answer)
        }
    }

    /// Sends an HTTP request, and finishes with its response.
    func request(_ method: String, _ target: String, body: String, port: NodePort, rules: AnswerRules) {
        request(method, target, body: body, port: port) { response in
            let answer = rules.answer(toStatus: response.status, body: response.body)
            guard response.mayBeTruncated, rules.isRead else { return self.finish(answer) }
            // A node that answers again has outlived its first answer, so that one was whole.
            self.request(method, target, body: body, port: port) { _ in self.finish(answer) }
        }
    }

    func request(_ method: String, _ target: String, body: String, port: NodePort, then: @escaping (HTTPAnswer) -> Void)
    {
        var parser = HTTPResponseParser(limits: HTTPLimits(bodyBytes: WorkloadLimits.answerBytes), method: method)
        var head: HTTPResponseHead?
        var content: [UInt8] = []
        SocketCall(Self.bytes(method, target, body: body, port: port), port: port, for: self) { piece, call in
            var input = piece
            do throws(HTTPError) {
                while let event = try piece.isEmpty ? parser.inputEnded() : parser.next(&input) {
                    switch event {
                    case .head(let next): head = next
                    case .body(let bytes): content += bytes
                    case .end:
                        guard let head, head.status >= 200 else { continue }
                        call.hangUp(nodeCloses: !head.keepsAlive)
                        let text = AnswerRules.text(content)
                        return then(HTTPAnswer(status: head.status, body: text, mayBeTruncated: piece.isEmpty))
                    }
                }
            } catch {
                self.fail("not an HTTP response: \(error)")
            }
        }
    }

    private static func bytes(_ method: String, _ target: String, body: String, port: NodePort) -> [UInt8] {
        var fields = HTTPFields([("Host", port.authority)])
        if method != "GET" || !body.isEmpty { fields.add("Content-Length", String(body.utf8.count)) }
        if let first = body.first {
            let other = body.contains("=") ? "application/x-www-form-urlencoded" : "text/plain"
            fields.add("Content-Type", "{[\"".contains(first) ? "application/json" : other)
        }
        var bytes: [UInt8] = []
        HTTPRequestHead(method: method, target: target, fields: fields).serialize(into: &bytes)
        return bytes + body.utf8
    }
}
