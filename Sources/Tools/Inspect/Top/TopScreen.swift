import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Draws the state of `top` as lines that fill a window of any size:
///
///     mesh  ● formed  ● converged  3 nodes ready  3 of 3 links                 12 messages/s
///       NODE    STATE  PEERS  IN/s  OUT/s    CPU  MEMORY  RESTARTS
///     ▸ node-1  ready      2     4      4  0.2 %  2.8 MB         0
///     …
///     ── messages ───────────────────────────────────────────────────── node-1: port 4001 ──
///     10:34:01.123456  node-1 → node-2  TRANSACTION    46 B  {"hello":"world"}
///     …
///     ↑↓ choose  l log  m messages  r restart  x kill  p pause  / filter  s sort  ? help  q quit
struct TopScreen {
    /// A smaller window has no room for messages and logs.
    private static let minRowsForPane = 10
    /// The most messages that are formatted, so that columns keep their widths while messages pass.
    private static let formattedMessages = 100
    private static let longestBar = 24

    private let state: TopState
    private let size: Terminal.Size
    private let style: Style
    private let nodes: [NodeStatus]
    private let chosen: NodeStatus?
    private let hasCounts: Bool
    private let labels: NodeLabels

    init(_ state: TopState, size: Terminal.Size, style: Style) {
        self.state = state
        self.size = size
        self.style = style
        nodes = state.nodes
        chosen = state.chosen
        labels = state.labels
        hasCounts = state.status.nodes.contains { $0.traffic != nil }
    }

    /// As many lines as the window has rows.
    var lines: [String] {
        // The title and the keys frame everything else.
        let room = size.rows - 2
        guard room > 0 else { return [title, footer].suffix(size.rows) }
        var body = state.showsHelp ? TopHelp.lines(style, width: size.columns) : self.body(room)
        body = Array(body.prefix(room))
        body += [String](repeating: "", count: room - body.count)
        return [title] + body + [footer]
    }

    private func body(_ room: Int) -> [String] {
        guard size.rows >= Self.minRowsForPane else { return table(room - 1).lines }
        // Headings and divider. The nodes get three fifths at most.
        let inner = room - 2
        let table = table(min(max(nodes.count, 1), inner * 3 / 5))
        let paneRows = inner - (table.lines.count - 1)
        return table.lines + [divider(table.shown)] + pane(paneRows)
    }

    // MARK: Title

    private var title: String {
        var parts = [style(.strong, state.status.name)]
        switch state.connection {
        case .lost: parts.append(style(.bad, "○ no daemon is running; start it again with: supervisor up"))
        case .silent: parts.append(style(.caution, "○ the daemon does not answer"))
        case .working: parts += mesh
        }
        let activity = state.activity
        // The figures of the nodes lack what was skipped.
        let skipped = activity.skippedPerSecond > 0 ? ", \(Int(activity.skippedPerSecond.rounded(.up))) skipped" : ""
        let rate = "\(Int(activity.messagesPerSecond.rounded())) messages/s" + skipped
        return line(parts.joined(separator: "  "), state.connection == .working ? style(.faint, rate) : "", fill: " ")
    }

    private var mesh: [String] {
        var withoutJobs = state.status
        withoutJobs.nodes.removeAll(where: \.isJob)
        let (mesh, progress) = (withoutJobs.mesh, withoutJobs.progress)
        let isReady = progress.ready == progress.nodes
        let count = isReady ? progress.readyText : "\(progress.ready) of \(progress.nodes) nodes ready"
        var parts = [isReady ? count : style(.caution, count)]
        if progress.ready > 1 {
            parts.append(progress.linksText)
            if mesh.isFormed, mesh.idle > 0 {
                parts.append("\(mesh.idle) idle")
            } else if !progress.isLinkless {
                parts.insert(mark(mesh.isFormed, mesh.isSparse ? "connected" : "formed"), at: 0)
                if state.status.hasPools {
                    parts.insert(mesh.isConverged.map { mark($0, "converged") } ?? "pools unknown", at: 1)
                }
            }
        }
        for (word, tone) in [("running", Style.Tone.caution), ("failed", .bad)] {
            let jobs = state.status.nodes.count { $0.isJob && $0.stateWord == word }
            if jobs > 0 { parts.append(style(tone, "\(ReadableText.count(jobs, "job")) \(word)")) }
        }
        let faults = state.status.faultCount
        if faults > 0 { parts.append(style(.bad, "✂ " + ReadableText.count(faults, "fault"))) }
        return parts
    }

    private func mark(_ isTrue: Bool, _ word: String) -> String {
        isTrue ? style(.good, "● \(word)") : style(.caution, "○ not \(word)")
    }

    // MARK: Nodes

    private var filteredFields: String { labels.nodes.isEmpty ? "name or state" : "name, role or state" }

    /// Returns the headings and at most `rows` nodes around the chosen one, and which of all nodes these are.
    private func table(_ rows: Int) -> (lines: [String], shown: Range<Int>) {
        guard let chosen, let index = nodes.firstIndex(where: { $0.name == chosen.name }) else {
            let text =
                state.status.nodes.isEmpty
                ? "there are no nodes" : "no node's \(filteredFields) has \"\(state.filter)\""
            return (["", "  " + style(.caution, text)], 0..<0)
        }
        let rows = min(max(rows, 1), nodes.count)
        let start = min(max(index - rows / 2, 0), nodes.count - rows)
        // The widths come from all nodes, so that scrolling does not move the columns.
        let coloured = tableLines(style)
        let shown = start..<(start + rows)
        let lines = shown.map { row in
            if row != index { return "  " + coloured[row + 1] }
            let plain = "▸ " + tableLines(Style(hasColours: false))[row + 1]
            return style(.inverse, plain.leftAligned(in: size.columns))
        }
        return (["  " + coloured[0]] + lines, shown)
    }

    private func tableLines(_ style: Style) -> [String] {
        let first: [(String, Table.Alignment)] = [
            ("NODE", .left), ("NAME", .left), (heading("STATE", .state), .left), ("PUBLISHED", .left),
        ]
        let figures: [(String, Table.Alignment)] = [
            (heading("PEERS", .peers), .right),
            ("TRANSACTIONS", .right),
            (heading("IN/s", .messages), .right), (heading("OUT/s", .messages), .right),
            (heading("RECEIVED", .bytes), .right), (heading("SENT", .bytes), .right),
            (heading("CPU", .processor), .right), (heading("MEMORY", .memory), .right),
            (heading("RESTARTS", .restarts), .right), ("UPTIME", .right),
            (Activity.historyName, .right),
        ]
        var table = Table(first + StatusTable.networkColumns + figures)
        let peak = state.activity.peak
        for node in nodes { table.append(row(of: node, peak: peak)) }
        return table.lines(
            style,
            width: size.columns - 2,
            // The column that the nodes are sorted by has a mark in its heading, and so stays.
            dispensable: dispensable
        )
    }

    /// The columns that a narrow window loses, in this order. Without transactions, the bytes tell most about a node.
    private var dispensable: [String] {
        let bytes = ["RECEIVED", "SENT"]
        let early = state.status.hasPools ? bytes : []
        return [Activity.historyName, "UPTIME", "GATEWAY", "DOWNLINK", "UPLINK"] + early + [
            "MEMORY", "CPU", "NAT", "REGION",
        ]
            + bytes + [
                "PUBLISHED", "RESTARTS", "OUT/s", "IN/s", "PEERS",
            ]
    }

    /// Marks the column that the nodes are sorted by.
    private func heading(_ text: String, _ order: TopState.Order) -> String {
        state.order == order ? "▾" + text : text
    }

    private func row(of node: NodeStatus, peak: Double) -> [Table.Cell] {
        let messages = state.activity.messages(of: node.name.text)
        let share = state.activity.processorShare(of: node.name)
        let first = [
            Table.Cell(node.name.text, .strong),
            Table.Cell(node.label ?? node.role ?? ""),
            // Wide enough for most states, so that a change moves no column.
            Table.Cell(node.stateWord.leftAligned(in: 8), node.isDone ? .good : node.state.tone),
            Table.Cell(node.publishedText),
        ]
        return first + StatusTable.networkCells(of: node) + [
            Table.Cell(node.peers.map { String($0.count) } ?? "-"),
            Table.Cell(state.status.transactionsText(of: node)),
            Self.rate(messages?.received),
            Self.rate(messages?.sent),
            bytes(node.traffic?.total.received),
            bytes(node.traffic?.total.sent),
            Table.Cell((share.map { ReadableText.decimal($0 * 100, places: 1) + " %" } ?? "-").rightAligned(in: 7)),
            Table.Cell((node.memoryBytes.map(ReadableText.byteCount) ?? "-").rightAligned(in: 8)),
            Table.Cell(String(node.restarts), node.restarts > 0 ? .caution : nil),
            Table.Cell((node.uptimeSeconds.map(ReadableText.duration) ?? "-").rightAligned(in: 7)),
            Table.Cell(Self.bars(messages?.history ?? [], peak: peak), .cyan),
        ]
    }

    /// Returns an empty cell if no node has counts, so that the table leaves the column out.
    private func bytes(_ count: Int?) -> Table.Cell {
        Table.Cell(hasCounts ? (count.map(ReadableText.byteCount) ?? "-").rightAligned(in: 8) : "")
    }

    /// Returns messages a second; quiet nodes are faint, so that busy ones are seen.
    private static func rate(_ value: Double?) -> Table.Cell {
        let number = value.map { Int($0.rounded()) }
        return Table.Cell((number.map(String.init) ?? "-").rightAligned(in: 5), (number ?? 0) == 0 ? .faint : nil)
    }

    /// Returns a bar for each figure, such as `▁▂▅█`. Only zero has none. Heights grow with the square root, so that quiet
    /// nodes are seen beside a busy one.
    static func bars(_ figures: [Double], peak: Double) -> String {
        let heights = Array("▁▂▃▄▅▆▇█")
        let bars = figures.map { figure -> Character in
            guard figure > 0, peak > 0 else { return " " }
            return heights[min(Int((figure / peak).squareRoot() * Double(heights.count)), heights.count - 1)]
        }
        return String(bars).rightAligned(in: Activity.historyLength)
    }

    // MARK: Messages and logs

    private func divider(_ shown: Range<Int>) -> String {
        let name = chosen.map { labels.label(of: $0.name) } ?? ""
        let title =
            switch state.pane {
            case .messages: "messages"
            case .messagesOfChosenNode: "messages of \(name)"
            case .links: "bytes on each link"
            case .log: "log of \(name)"
            }
        var notes: [String] = []
        if let chosen {
            let process = chosen.pid.map { "pid \($0)" } ?? "no process"
            notes.append(
                "\(name): "
                    + ([chosen.place, process] + StatusTable.remarks(on: chosen).map { $0.text(with: labels) }).joined(
                        separator: ", "
                    )
            )
        }
        if shown.count < state.status.nodes.count {
            let count = ReadableText.count(nodes.count, "node")
            let range = shown.count < nodes.count ? "\(shown.lowerBound + 1)–\(shown.upperBound) of \(count)" : count
            notes.insert(state.filter.isEmpty ? range : "\(range) with \"\(state.filter)\"", at: 0)
        }
        // Cut the notes: the title has to be seen.
        let room = size.columns - title.count - 10
        let text = String(ReadableText.onOneLine(notes.joined(separator: " ─ ")).prefix(max(0, room)))
        let end = text.isEmpty ? "──" : " \(text) ──"
        return line(style(.faint, "── ") + style(.strong, title) + " ", style(.faint, end), fill: "─")
    }

    private func pane(_ rows: Int) -> [String] {
        switch state.pane {
        case .messages, .messagesOfChosenNode: messages(rows).suffix(rows)
        case .links: links(rows)
        case .log: log(rows).suffix(rows)
        }
    }

    private func links(_ rows: Int) -> [String] {
        let names = Set(nodes.map(\.name.text))
        let links = state.links.links.filter { names.contains($0.from) || names.contains($0.to) }
        guard let most = links.first?.sent else { return [style(.faint, hasCounts ? "none yet" : "not counted")] }
        var table = Table([
            ("FROM", .left), ("TO", .left), ("SENT/s", .right), ("SENT", .right), ("RECEIVED", .right), ("", .left),
        ])
        // The headings take one row, and the number of the other links another.
        let shown = links.prefix(links.count < rows ? rows : max(1, rows - 2))
        for link in shown {
            table.append([
                Table.Cell(labels.label(ofPeer: link.from), .of(node: link.from)),
                Table.Cell(labels.label(ofPeer: link.to), .of(node: link.to)),
                bytes(link.bytesPerSecond), bytes(link.sent), bytes(link.received),
                Table.Cell(String(repeating: "■", count: link.sent * Self.longestBar / most), .cyan),
            ])
        }
        let rest = links.count > shown.count ? [style(.faint, "and \(links.count - shown.count) more")] : []
        return (table.lines(style, width: size.columns - 2, dispensable: ["", "SENT/s"]) + rest).map { "  " + $0 }
    }

    private func messages(_ rows: Int) -> [String] {
        let names = Set(nodes.map(\.name.text))
        func passes(_ message: NodeMessage) -> Bool {
            if state.pane == .messagesOfChosenNode { return [message.from, message.to].contains(chosen?.name.text) }
            return state.filter.isEmpty || names.contains(message.from) || names.contains(message.to)
        }
        let sent = state.messages.filter(passes).suffix(max(rows, Self.formattedMessages))
        let routine = state.routine.filter(passes).suffix(max(0, rows - sent.count))
        let newest = (sent + routine).sorted {
            ($0.time, $0.cursor) < ($1.time, $1.cursor)
        }
        if newest.isEmpty {
            let example = #"; send a transaction with: supervisor send '{"hello":"world"}'"#
            let advice = "none yet" + (state.status.takesSubmissions && state.status.takesTransactions ? example : "")
            return [style(.faint, state.silence.map(ReadableText.onOneLine) ?? advice)]
        }
        var lines = MessageLines(style)
        lines.labels = labels
        return lines.text(of: newest, width: size.columns)
    }

    private func log(_ rows: Int) -> [String] {
        guard let chosen else { return [] }
        if state.log.isEmpty { return [style(.faint, "\(labels.label(of: chosen.name)) has logged nothing yet")] }
        return state.log.suffix(rows).map { line in
            let text = ReadableText.onOneLine(ColouredText(line.text).plain.replacing("\t", with: "    "))
            let word = text.prefix { $0 != " " }
            // The day is the same in most lines; the time is what tells them apart.
            guard let time = Timestamp(String(word)) else { return text }
            return style(.faint, String(time.description.dropFirst("2026-11-21T".count).dropLast()))
                + text[word.endIndex...]
        }
    }

    // MARK: Keys

    private var footer: String {
        if state.isTypingFilter {
            return "/\(state.filter)" + style(.inverse, " ") + style(.faint, "  enter: keep, esc: show all")
        }
        if let notice = state.notice {
            return style(notice.isFailure ? .bad : .good, ReadableText.onOneLine(notice.text))
        }
        var keys = TopHelp.keys(isPaused: chosen?.state == .paused)
        let length = { (keys: [(key: String, does: String)]) in
            keys.reduce(-2) { $0 + $1.key.count + $1.does.count + 3 }
        }
        // Keep the last two keys, which show the help and quit.
        while keys.count > 2, length(keys) > size.columns { keys.removeFirst() }
        return keys.map { style(.strong, $0.key) + " " + style(.faint, $0.does) }.joined(separator: "  ")
    }

    /// Returns two texts at the ends of a line; the right one is left out if there is no room.
    private func line(_ left: String, _ right: String, fill: String) -> String {
        let gap = size.columns - Self.width(of: left) - Self.width(of: right)
        guard gap > 0, !right.isEmpty else { return left }
        let filling = String(repeating: fill, count: gap)
        return left + (fill == " " ? filling : style(.faint, filling)) + right
    }

    /// Returns the number of characters that a terminal shows.
    private static func width(of text: String) -> Int {
        var isColour = false
        return text.reduce(0) { count, character in
            if character == "\u{1B}" { isColour = true }
            defer { if isColour, character == "m" { isColour = false } }
            return isColour ? count : count + 1
        }
    }
}

/// The keys of `top`, for the last line and for the page that `?` shows.
enum TopHelp {
    /// Returns the keys of the last line. In a narrow window the first ones are left out.
    static func keys(isPaused: Bool) -> [(key: String, does: String)] {
        [
            ("↑↓", "choose"), ("s", "sort"), ("b", "bytes"), ("l", "log"), ("m", "messages"), ("/", "filter"),
            ("r", "restart"),
            ("x", "kill"), ("p", isPaused ? "resume" : "pause"), ("?", "help"), ("q", "quit"),
        ]
    }

    static func lines(_ style: Style, width: Int) -> [String] {
        let rows = [
            ("↑ ↓  j k", "choose a node; page up, page down, home and end go further"),
            ("l", "the log of the chosen node"),
            ("m", "the newest messages; again for only those of the chosen node"),
            ("b", "the bytes on each link, the busiest first"),
            ("r", "restart the chosen node"), ("x", "kill its process, like a crash"),
            ("p", "pause or resume it"),
            ("/", "show only nodes with a text in their name or state; esc: all"),
            ("s", "sort by the next column, the highest first"), ("q", "quit"),
        ]
        let columns = [
            ("IN/s OUT/s", "messages that the node received and sent in the last second"),
            ("RECEIVED SENT", "bytes that it has exchanged with other nodes"),
            ("CPU", "its share of one processor"),
            ("MEMORY", "of its processes; what they share with others counts in part"),
            (Activity.historyName, "its messages a second, beside those of the busiest node"),
        ]
        let left = (rows + columns).map(\.0.count).max() ?? 0
        let text = { (row: (String, String)) in
            "  " + style(.strong, row.0) + row.0.padding(to: left + 2) + row.1
        }
        return [""] + rows.map(text) + [""] + columns.map(text) + ["", style(.faint, "  any key: back")]
    }
}

extension NodeStatus {
    /// `port 4001`, or the host with everything that the node listens on.
    fileprivate var place: String {
        if isJob { return "a job" }
        let ports = listens?.isEmpty == false ? socketsText() : "\(port)"
        return host == "localhost" ? "port \(ports)" : "\(host), port \(ports)"
    }
}
