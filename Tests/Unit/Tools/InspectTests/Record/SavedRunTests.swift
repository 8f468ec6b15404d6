import ClusterFiles
import ControlAPI
import JSON
import PageFiles
import Posix
import Supervision
import TestSupport
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct SavedRunTests {
    private static let mesh = MeshStatus(isFormed: true, isConverged: true, links: 0, linksExpected: 0)
    private let status = ClusterStatus(name: "mesh", directory: "", supervisor: nil, mesh: mesh, nodes: [])

    private func document(_ run: SavedRun, configuration: String? = nil) throws -> JSONValue {
        try JSONValue(parsing: run.document(status, configuration: configuration, savedAt: Timestamp(milliseconds: 0)))
    }

    private func message(at second: Int, _ text: String = "{}") -> MessageEvent {
        .message(
            NodeMessage(
                cursor: second,
                time: "2026-11-21T10:00:0\(second).000001Z",
                from: "node-1",
                to: "node-2",
                type: nil,
                bytes: text.utf8.count,
                text: text
            )
        )
    }

    private func event(at second: Int, _ node: Int, _ state: NodeState?) -> ClusterEvent {
        ClusterEvent(
            cursor: second,
            time: "2026-11-21T10:00:0\(second).000Z",
            kind: state == nil ? .nodeRemoved : .nodeState,
            node: "node-\(node)",
            message: "",
            state: state
        )
    }

    @Test func stepsKeepTheirOrder() throws {
        var run = SavedRun()
        run.add(step: "node-1 is killed", atMicroseconds: 7_000)
        run.add(step: "v1 is lost", atMicroseconds: 7_000)
        let steps = try #require(try document(run)["steps"]?.array)
        #expect(steps.map { $0["text"]?.string } == ["node-1 is killed", "v1 is lost"])
        #expect(steps.first?["time"]?.string == "1970-01-01T00:00:00.007000Z")
    }

    @Test func theTextOfANodeCannotEndTheScript() throws {
        let text = "</script><script>alert(1)</script><!-- \u{2028}"
        var run = SavedRun()
        run.add(message(at: 1, text))
        let bytes = run.document(status, configuration: text, savedAt: .now())
        #expect(!bytes.contains(UInt8(ascii: "<")))
        #expect(try document(run, configuration: text)["messages"]?.array?.first?["text"]?.string == text)
        #expect(try document(run, configuration: text)["config"]?.string == text)
    }

    @Test func theNewestCountAndTheOthersAreCounted() {
        var documents = NewestDocuments(limitInBytes: 12)
        for text in ["1111", "2222", "3333"] { documents.append(Array(text.utf8)) }
        #expect(documents.documents.map { String(decoding: $0, as: UTF8.self) } == ["2222", "3333"])
        #expect(documents.dropped == 1)
    }

    @Test func messagesThatNobodyCouldReadAreCounted() throws {
        var run = SavedRun()
        run.add(.skipped(count: 7, lastCursor: 7))
        #expect(try document(run)["notes"] == ["7 messages missing, because they were too many at once"])
    }

    @Test func aFileHasAtMost20MB() {
        typealias Limits = SavedRun.Limits
        let documents = Limits.messages + Limits.events + Limits.logs + Limits.status + Limits.configuration
        #expect(documents + Limits.failedDials + SavedPage.mesh.html(of: []).count < 20_000_000)
    }

    @Test func eventsBeforeTheStartSayHowThingsWereThen() throws {
        let start = try #require(Timestamp("2026-11-21T10:00:05.000Z"))
        var run = SavedRun(since: start)
        for second in [4, 5, 6] { run.add(message(at: second)) }
        run.add(event(at: 1, 1, .starting))
        run.add(event(at: 1, 2, .ready))
        run.add(event(at: 2, 1, .ready))
        run.add(event(at: 3, 2, nil))
        run.add(event(at: 7, 1, .paused))
        let document = try document(run)
        #expect(document["events"]?.array?.compactMap { $0["state"]?.string } == ["ready", "paused"])
        #expect(document["messages"]?.array?.compactMap { $0["cursor"]?.number?.integer } == [5, 6])
        #expect(document["since"]?.string == "\(start)")
    }

    // MARK: The page

    @Test(arguments: SavedPage.allCases) func aPageNeedsNothingElse(kind: SavedPage) {
        let page = String(decoding: kind.html(of: Array(#"{"version":1}"#.utf8)), as: UTF8.self)
        #expect(page.contains(#"<script type="application/json" id="run">{"version":1}</script>"#))
        #expect(!page.contains("\n<script defer src="))
        #expect(!page.contains("\n<link rel=\"stylesheet\""))
        // The end of an element in a script would end the script.
        #expect(page.count(of: "</script>") == 2)
    }

    // MARK: The configuration

    @Test func variablesAndCommentsAreLeftOut() throws {
        let text = """
            name: "a: b"   # password: hunter2
            worker:
              command: [node, 'my node.js']
              env: {TOKEN: hunter2}
            overrides:
              node-4:
                env:
                  TOKEN: hunter2
                public: false
            mesh: {}
            """
        let publicText = try #require(PublicConfiguration.text(of: Array(text.utf8)))
        #expect(
            publicText == """
                name: "a: b"
                worker:
                  command:
                    - node
                    - "my node.js"
                  # env: left out
                overrides:
                  node-4:
                    # env: left out
                    public: false
                mesh: {}

                """
        )
        #expect(PublicConfiguration.text(of: Array("a: [".utf8)) == nil)
    }

    // MARK: The file

    @Test func nothingIsReplacedUnasked() throws {
        try withTemporaryFolder { folder in
            let path = "\(folder)/run.html"
            _ = try RunFile(path, beside: Layout(directory: folder), replaces: false).write(
                Array("{}".utf8),
                masking: Secrets()
            )
            #expect(throws: Failure.self) { try RunFile(path, beside: Layout(directory: folder), replaces: false) }
            _ = try RunFile(path, beside: Layout(directory: folder), replaces: true)
            for wrong in [folder, "\(folder)/none/run.html", "/dev/null"] {
                #expect(throws: Failure.self) { try RunFile(wrong, beside: Layout(directory: folder), replaces: true) }
            }
        }
    }
}

extension String {
    /// Returns how often a text occurs.
    fileprivate func count(of text: String) -> Int { ranges(of: text).count }
}
