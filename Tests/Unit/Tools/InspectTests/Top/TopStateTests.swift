import Basics
import ControlAPI
import Supervision
import Testing

@testable import CommandKit
@testable import Inspect

/// Returns a cluster of ready nodes, except for those whose states are given by number.
func clusterStatus(of count: Int, _ states: [Int: NodeState] = [:]) -> ClusterStatus {
    let nodes = (1...count).map { number in
        var node = NodeStatus(
            name: "node-\(number)",
            state: states[number] ?? .ready,
            port: 4_000 + number,
            isPublic: true,
            directory: ""
        )
        node.pid = 100 + number
        node.peers = []
        node.memoryBytes = 2_800_000
        return node
    }
    let links = count * (count - 1) / 2
    let mesh = MeshStatus(isFormed: true, isConverged: true, links: links, linksExpected: links)
    let daemon = ClusterStatus.Supervisor(pid: 7, version: "1", uptimeSeconds: 1)
    return ClusterStatus(name: "mesh", directory: "", supervisor: daemon, mesh: mesh, nodes: nodes)
}

func topMessage(_ from: Int, _ to: Int, count: Int = 1, isLost: Bool = false) -> NodeMessage {
    NodeMessage(
        cursor: to,
        time: "2026-11-21T10:34:01.123456Z",
        from: "node-\(from)",
        to: "node-\(to)",
        type: "TRANSACTION",
        bytes: 9,
        text: nil,
        isLost: isLost,
        count: count
    )
}

@Suite struct TopStateTests {
    private var state = TopState(clusterStatus(of: 12, [3: .failed, 7: .paused]), at: .origin)

    private mutating func press(_ keys: Key...) -> [TopState.Command] {
        keys.compactMap { state.press($0) }
    }

    private mutating func type(_ text: String) {
        for character in text { _ = state.press(.character(character)) }
    }

    @Test mutating func arrowsAndLettersChooseANode() {
        #expect(state.chosen?.name == "node-1")
        _ = press(.down, .character("j"), .down, .up)
        #expect(state.chosen?.name == "node-3")
        _ = press(.character("k"), .up, .up, .up)
        #expect(state.chosen?.name == "node-1")
        _ = press(.end)
        #expect(state.chosen?.name == "node-12")
        _ = press(.pageUp)
        #expect(state.chosen?.name == "node-2")
    }

    @Test mutating func keysActOnTheChosenNode() {
        _ = press(.down)
        #expect(
            press(.character("r"), .character("x"), .character("p")) == [
                .perform(.restart, node: "node-2"), .perform(.kill, node: "node-2"), .perform(.pause, node: "node-2"),
            ]
        )
        _ = press(.end, .pageUp, .down, .down, .down, .down, .down)
        #expect(press(.character("p")) == [.perform(.resume, node: "node-7")])
        #expect(press(.character("q")) == [.quit])
    }

    @Test mutating func aFilterIsTypedWithoutActing() {
        type("/PAUSEDx")
        #expect(press(.character("q"), .backspace, .backspace) == [])
        #expect(state.isTypingFilter)
        #expect(state.nodes.map(\.name) == ["node-7"])
        _ = press(.enter)
        #expect(press(.character("x")) == [.perform(.kill, node: "node-7")])
        _ = press(.escape)
        #expect(state.nodes.count == 12)
    }

    @Test mutating func withoutANodeNothingIsActedOn() {
        type("/nothing")
        #expect(press(.enter, .character("x"), .down, .character("r")) == [])
    }

    @Test mutating func sortingPutsTheHighestFirstAndKeepsTheChosenNode() {
        _ = press(.down, .character("s"))
        #expect(state.order == .state)
        #expect(state.nodes.prefix(3).map(\.name) == ["node-3", "node-7", "node-1"])
        #expect(state.chosen?.name == "node-2")
        for _ in TopState.Order.allCases.dropFirst() { _ = press(.character("s")) }
        #expect(state.order == .number)
    }

    @Test mutating func keysSwitchPanesAndShowHelp() {
        _ = press(.character("m"))
        #expect(state.pane == .messagesOfChosenNode)
        _ = press(.character("l"), .character("?"))
        #expect(state.pane == .log && state.showsHelp)
        #expect(press(.character("x")) == [])
        #expect(!state.showsHelp)
    }

    @Test mutating func aNoticeDisappears() {
        for end in [{ state in _ = state.press(.down) }, { state in for _ in 0..<5 { state.endPeriod(at: .origin) } }]
            as [(inout TopState) -> Void]
        {
            state.notice = TopState.Notice(text: "killed node-2")
            state.endPeriod(at: .origin)
            #expect(state.notice != nil)
            end(&state)
            #expect(state.notice == nil)
        }
    }

    @Test mutating func memoryIsBounded() {
        for _ in 0..<5_000 { state.take(.message(topMessage(1, 2))) }
        #expect(state.messages.count < 2 * TopState.maxLines)
    }
}

@Suite struct ActivityTests {
    private var activity = Activity(since: .origin)

    @Test mutating func messagesASecondAreCounted() {
        activity.count(topMessage(1, 2, count: 9))
        activity.count(topMessage(1, 2, isLost: true))
        #expect(activity.messages(of: "node-1") == nil)
        activity.endPeriod(at: .origin + .milliseconds(999))
        #expect(activity.messages(of: "node-1") == nil)
        activity.endPeriod(at: .origin + .seconds(2))
        #expect(activity.messages(of: "node-1") == Activity.Figures(sent: 5, received: 0, history: [5]))
        #expect(activity.messages(of: "node-2") == Activity.Figures(sent: 0, received: 4.5, history: [4.5]))
        #expect(activity.messages(of: "node-3") == Activity.Figures())
        #expect(activity.messagesPerSecond == 5)
        activity.skip(7)
        activity.endPeriod(at: .origin + .seconds(3))
        #expect(activity.messagesPerSecond == 7)
        #expect(activity.messages(of: "node-1") == Activity.Figures(sent: 0, received: 0, history: [5, 0]))
    }

    private func node(pid: Int, uptime: Double, computed: Double) -> [NodeStatus] {
        var node = clusterStatus(of: 1).nodes[0]
        (node.pid, node.uptimeSeconds, node.cpuSeconds) = (pid, uptime, computed)
        return [node]
    }

    @Test mutating func theProcessorsShareIsThatOfTheTimeBetween() {
        activity.measure(node(pid: 1, uptime: 10, computed: 4))
        #expect(activity.processorShare(of: "node-1") == nil)
        activity.measure(node(pid: 1, uptime: 12, computed: 5))
        #expect(activity.processorShare(of: "node-1") == 0.5)
        // Too soon for a new figure.
        activity.measure(node(pid: 1, uptime: 12.1, computed: 5.1))
        #expect(activity.processorShare(of: "node-1") == 0.5)
        // A new process begins at zero.
        activity.measure(node(pid: 2, uptime: 1, computed: 0.01))
        #expect(activity.processorShare(of: "node-1") == nil)
    }
}
