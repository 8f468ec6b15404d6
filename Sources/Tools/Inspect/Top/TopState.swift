import Basics
import ClusterFiles
import ControlAPI
import Gossip
import Supervision

/// What `top` knows and shows, and what each key does.
struct TopState {
    /// What is below the nodes.
    enum Pane: Equatable {
        case messages
        case messagesOfChosenNode
        case links
        case log
    }

    /// The order of the nodes: by number, or the highest figure first.
    enum Order: CaseIterable {
        case number, state, peers, messages, bytes, processor, memory, restarts
    }

    enum Connection: Equatable {
        case working
        /// The daemon has not answered for a while.
        case silent
        /// The daemon was killed.
        case lost
    }

    /// What a key asks for beyond a change of the picture.
    enum Command: Equatable {
        case quit
        case perform(Route.Operation, node: NodeName)
    }

    struct Notice: Equatable {
        let text: String
        var isFailure = false
        /// How many more periods to show the notice in place of the keys.
        var rest = 5
    }

    /// The most messages and log lines in memory: more than any window has lines.
    static let maxLines = 500
    /// How many nodes a page key passes.
    private static let page = 10
    /// The types that nodes exchange even when nobody sends anything.
    private static let routineTypes: [String?] = [MessageType.digest.rawValue, MessageType.shuffle.rawValue]

    private(set) var status: ClusterStatus
    var connection = Connection.working
    private(set) var activity: Activity
    private(set) var links = LinkRates()
    /// The newest messages, in the order of their arrival.
    private(set) var messages: [NodeMessage] = []
    /// The newest routine messages, kept apart so that they do not push out the others.
    private(set) var routine: [NodeMessage] = []
    /// Why there are no messages; nil if they are observed.
    var silence: String?
    /// The last lines of the chosen node's log.
    private(set) var log: [LogLine] = []

    private(set) var pane = Pane.messages
    private(set) var order = Order.number
    /// In small letters; empty to show all nodes.
    private(set) var filter = ""
    private(set) var isTypingFilter = false
    private(set) var showsHelp = false
    var notice: Notice?
    private var chosenName: NodeName?

    init(_ status: ClusterStatus, at now: Instant) {
        self.status = status
        activity = Activity(since: now)
        chosenName = status.nodes.first?.name
        activity.measure(status.nodes)
        links.measure(status)
    }

    var labels: NodeLabels { NodeLabels(status) }

    /// The nodes that pass the filter, in the chosen order.
    var nodes: [NodeStatus] {
        let shown = status.nodes.filter { node in
            filter.isEmpty || node.name.text.contains(filter) || node.stateWord.contains(filter)
                || node.role?.contains(filter) == true || node.label?.contains(filter) == true
        }
        if order == .number { return shown }
        return shown.map { (figure: figure(of: $0), node: $0) }
            .sorted(on: { ($0.figure, -$0.node.name.number) }, by: >).map(\.node)
    }

    private func figure(of node: NodeStatus) -> Double {
        switch order {
        case .number: 0
        case .state: Double(-node.state.urgency)
        case .peers: Double(node.peers?.count ?? -1)
        case .messages: activity.messages(of: node.name.text)?.messages ?? -1
        case .bytes: node.traffic.map { Double($0.total.sent + $0.total.received) } ?? -1
        case .processor: activity.processorShare(of: node.name) ?? -1
        case .memory: Double(node.memoryBytes ?? -1)
        case .restarts: Double(node.restarts)
        }
    }

    /// The node that keys act on; nil if none is shown.
    var chosen: NodeStatus? {
        let nodes = nodes
        return nodes.first { $0.name == chosenName } ?? nodes.first
    }

    // MARK: News

    mutating func take(_ status: ClusterStatus) {
        self.status = status
        activity.measure(status.nodes)
        links.measure(status)
    }

    mutating func take(_ event: MessageEvent) {
        let message: NodeMessage
        switch event {
        case .message(let next): message = next
        case .skipped(let count, _): return activity.skip(count)
        // A new subscription begins with new messages.
        case .unwatched: return
        }
        activity.count(message)
        if Self.routineTypes.contains(message.type) {
            Self.append(message, to: &routine)
        } else {
            Self.append(message, to: &messages)
        }
    }

    private static func append(_ message: NodeMessage, to messages: inout [NodeMessage]) {
        messages.append(message)
        // Removing them one by one would move all others each time.
        if messages.count >= 2 * Self.maxLines { messages.removeFirst(Self.maxLines) }
    }

    /// Called once each ``Activity/period``.
    mutating func endPeriod(at now: Instant) {
        notice?.rest -= 1
        if notice?.rest == 0 { notice = nil }
        if connection != .lost, silence == nil { activity.endPeriod(at: now) }
    }

    /// Shows what is known without the daemon.
    ///
    /// - Parameter status: from the state file; nil to keep the last one.
    mutating func daemonIsLost(_ status: ClusterStatus?, at now: Instant) {
        connection = .lost
        activity.forgetMessages(at: now)
        links = LinkRates()
        if let status { self.status = status }
    }

    mutating func append(_ lines: [LogLine]) {
        if !lines.isEmpty { log = (log + lines).suffix(Self.maxLines) }
    }

    mutating func clearLog() { log = [] }

    // MARK: Keys

    /// Changes what is shown; returns what else to do.
    mutating func press(_ key: Key) -> Command? {
        notice = nil
        if showsHelp {
            showsHelp = false
            return key == .character("q") ? .quit : nil
        }
        if isTypingFilter {
            type(key)
            return nil
        }
        switch key {
        case .up, .character("k"): move(by: -1)
        case .down, .character("j"): move(by: 1)
        case .pageUp: move(by: -Self.page)
        case .pageDown: move(by: Self.page)
        case .home, .character("g"): move(by: -status.nodes.count)
        case .end, .character("G"): move(by: status.nodes.count)
        case .character("b"): pane = .links
        case .character("l"): pane = .log
        case .character("m"): pane = pane == .messages ? .messagesOfChosenNode : .messages
        case .character("/"): isTypingFilter = true
        case .escape: filter = ""
        case .character("s"): sortByNext()
        case .character("?"), .character("h"): showsHelp = true
        case .character("q"): return .quit
        case .character("r"): return perform(.restart)
        case .character("x"): return perform(.kill)
        case .character("p"): return perform(chosen?.state == .paused ? .resume : .pause)
        case .character, .enter, .backspace: break
        }
        return nil
    }

    private mutating func type(_ key: Key) {
        switch key {
        case .character(let character): filter += character.lowercased()
        case .backspace where filter.isEmpty: isTypingFilter = false
        case .backspace: filter.removeLast()
        case .enter: isTypingFilter = false
        case .escape:
            filter = ""
            isTypingFilter = false
        case .up: move(by: -1)
        case .down: move(by: 1)
        case .pageUp, .pageDown, .home, .end: break
        }
    }

    private mutating func move(by count: Int) {
        let nodes = nodes
        guard !nodes.isEmpty else { return }
        let index = nodes.firstIndex { $0.name == chosenName } ?? 0
        chosenName = nodes[min(max(index + count, 0), nodes.count - 1)].name
    }

    private mutating func sortByNext() {
        let all = Order.allCases
        // The chosen node stays chosen, wherever it goes.
        chosenName = chosen?.name
        order = all[((all.firstIndex(of: order) ?? 0) + 1) % all.count]
    }

    private mutating func perform(_ operation: Route.Operation) -> Command? {
        guard let name = chosen?.name else { return nil }
        chosenName = name
        return .perform(operation, node: name)
    }
}
