import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Transport
import Workload

/// A temporary copy of the user's cluster, which lives one life after the other.
package final class HuntedCluster {
    /// How the nodes of a life are started. Intercepting calls on files slows them down, so these are intercepted
    /// only for faults that need it.
    struct Preparation: Equatable {
        let interceptsSyncs: Bool
        let interceptsFileCalls: Bool
        let interceptsWrites: Bool
        let tracksWrites: Bool
        let startsOld: Bool

        init(for attempt: Attempt, _ profile: Profile) {
            let story = attempt.story
            func needs(_ need: Fault.Need) -> Bool { story.faults.contains { $0.kind.needs.contains(need) } }
            startsOld = story.startsOld
            interceptsSyncs = needs(.interceptedSyncs)
            interceptsFileCalls =
                attempt.watch != nil && profile.canTrapFileCalls || story.faults.contains { $0.fileCall != nil }
            interceptsWrites = needs(.interceptedWrites) || needs(.trackedWrites) && profile.writesSynchronously
            tracksWrites = needs(.trackedWrites) || attempt.surveysFiles
        }
    }

    /// How many crashes of one life are kept, and how many lines of a log are searched for an error.
    private static let maxCrashes = 100
    private static let searchedLogLines = 50
    /// How long a new cluster may take to make its links.
    private static let formationTime: Duration = .seconds(3)

    package let mesh: TemporaryMesh
    let plan: HuntPlan
    package let loop: EventLoop
    package let control: ControlQueue
    let client: WorkloadClient
    package let waiter: DaemonWaiter
    private let daemon: DaemonStart
    /// The hunter's profile at the latest reset.
    private(set) var profile: Profile
    /// How the latest reset has started the nodes.
    private(set) var preparation: Preparation?
    /// The files that clients have opened for writing, and when the life began. Nil unless this life surveys the files.
    private var filesOfClients: (paths: Set<String>, since: Timestamp)?
    /// The last event before the latest reset.
    private var eventCursor = 0
    private var isResting = false
    /// The members with which each life begins.
    package let nodes: [NodeName]

    /// Creates the files; nothing runs yet.
    ///
    /// - Parameter first: the hunt's first cluster; nil for that one.
    convenience init(_ setup: HuntSetup, like first: HuntedCluster?, _ loop: HuntLoop) throws(Failure) {
        let wholes = try TemporaryMesh.wholePaths(setup.invocation)
        let mesh = try TemporaryMesh(
            forHunting: setup.cluster,
            in: setup.layout,
            copyingWhole: wholes,
            asOneOf: setup.clusterCount,
            onFreePorts: setup.invocation.arguments.has(TemporaryMesh.freePorts),
            like: first?.mesh
        )
        self.init(mesh, setup.plan, setup.invocation, loop)
    }

    package init(_ mesh: TemporaryMesh, _ plan: HuntPlan, _ invocation: Invocation, _ huntLoop: HuntLoop) {
        let (transport, signals) = (huntLoop.transport, huntLoop.signals)
        self.mesh = mesh
        self.plan = plan
        let members = mesh.plan.foundingMembers
        nodes = members.map(\.name)
        profile = Profile(nodes: members.count, settle: plan.settle)
        if !mesh.plan.carrier.hasConnections { profile.traffic = .messages }
        loop = transport.loop
        let console = invocation.console
        waiter = DaemonWaiter(invocation, mesh.layout, signals)
        control = ControlQueue(mesh.layout, waiter, loop)
        client = WorkloadClient(
            plan,
            nodes: members,
            in: mesh.layout,
            transport,
            enclosure: mesh.enclosure,
            loopback: mesh.loopback
        )
        client.findToken = { [layout = mesh.layout, waiter] node throws(Failure) in
            try ControlClient(layout, waiter).credentials(of: node)?.token
        }
        huntLoop.watch(client, of: plan)
        // Neither Ctrl-C nor --timeout may separate us from a daemon that is just starting or stopping.
        daemon = DaemonStart(mesh.layout, console, DaemonWaiter(mesh.layout, console, until: nil))
    }

    @discardableResult
    package func start() throws(Failure) -> AffectedNodes {
        try daemon.start().addNodes(AddNodes(.configured))
    }

    /// Starts the nodes anew, with empty folders, and prepared for a story.
    func reset(_ profile: Profile, for attempt: Attempt, done: @escaping (Result<ResetResult, Failure>) -> Void) {
        self.profile = profile
        client.countsRepeats = !profile.habits.contains(.repeatsValues)
        client.extraTime = profile.waits.allowance / 2
        client.missingKeyAnswer = profile.missingKeyAnswer
        client.processes.errorLines = []
        isResting = false
        let formation = profile.formsLinks ? Self.formationTime + profile.waits.allowance : .zero
        let preparation = Preparation(for: attempt, profile)
        self.preparation = preparation
        client.syncObserver = nil
        if preparation.tracksWrites {
            client.syncObserver = { [control] path, done in
                // A daemon that refuses this request refuses the power cut, too.
                control.sendAside(APICall(.writeBack) { $0.file = path }) { _ in done() }
            }
        }
        filesOfClients = attempt.surveysFiles ? ([], .now()) : nil
        client.openObserver = attempt.surveysFiles ? { [unowned self] in filesOfClients?.paths.insert($0) } : nil
        let call = APICall(.reset) {
            $0.timeToForm = formation
            $0.size = mesh.plan.nodes
            $0.allowsSlowDisks = preparation.interceptsSyncs
            $0.allowsPowerCuts = preparation.tracksWrites
            $0.allowsFileTraps = preparation.interceptsFileCalls
            $0.allowsDiskErrors = preparation.interceptsWrites
        }
        let roster = Roster(profile, startsOld: preparation.startsOld)
        var versions: Result<[UInt8], Failure>?
        if let call = roster.versionCall { control.send(call) { versions = $0 } }
        control.send(call) { [unowned self] answer in
            let result = Result { () throws(Failure) in
                _ = try versions?.get()
                let bytes = try answer.get()
                try reporting(client.follow(roster))
                return try ControlClient.read(ResetResult(parsing: bytes))
            }
            if case .success(let reset) = result { eventCursor = reset.eventCursor }
            done(result.mapError(explained))
        }
    }

    /// Adds what the copy may have to do with nodes that have never got ready in it.
    private func explained(_ failure: Failure) -> Failure {
        guard eventCursor == 0, failure.kind == .refused(.startupTimedOut), let note = mesh.noteOnPorts else {
            return failure
        }
        return Failure(
            failure.exitCode,
            failure.message,
            advice: failure.advice.map { "\($0)\n\(note)" } ?? Sentence(note)
        )
    }

    /// Kills the nodes of a cluster that no life uses, so that their heartbeats do not slow the others down.
    func rest() {
        if exchange(&isResting, with: true) { return }
        for node in client.members {
            // The daemon refuses if the node is dead already, and the next reset reports any other failure.
            control.send(.kill(node)) { _ in }
        }
    }

    /// Stops the cluster and deletes it.
    package func end() throws(Failure) {
        cancel()
        if let running = try daemon.answeringDaemon() { _ = try running.client.shutDown(keep: false) }
        try mesh.delete()
    }

    /// Forgets all unanswered requests.
    func cancel() {
        control.cancel()
        client.cancelAll()
    }

    /// Returns the keys that have to be read to see all writes of a story, and of these calls.
    func keys(of story: Story, _ calls: [Call]) -> [String] {
        let others = calls.filter { !$0.isOfBurst }.map(\.key)
        let named = Set(story.keys + others)
        return named.sorted()
            + (profile.habits.contains(.readsAllKeys) ? [] : calls.keysOfBursts.filter { !named.contains($0) })
    }

    // MARK: Questions that the daemon answers at once

    package func status() throws(Failure) -> ClusterStatus { try ControlClient(mesh.layout, waiter).status() }

    package func messages(after cursor: Int) throws(Failure) -> [NodeMessage] {
        var messages: [NodeMessage] = []
        let stream = try EventStream<MessageEvent>(mesh.layout, waiter, after: cursor, follows: false)
        try stream.readAll { if case .message(let message) = $0 { messages.append(message) } }
        return messages
    }

    /// Returns the nodes' calls on files since the watch began; none unless they are intercepted.
    func fileCalls() throws(Failure) -> FileCallLog {
        guard preparation?.interceptsFileCalls == true else { return FileCallLog() }
        let answer = try ControlClient(mesh.layout, waiter).request(APICall(.fileCalls))
        return try ControlClient.read(FileCallLog(parsing: answer))
    }

    /// Returns how the nodes have used their files in a life that surveys them.
    func fileUse() throws(Failure) -> FileUse {
        let answer = try ControlClient(mesh.layout, waiter).request(APICall(.writeBack))
        return try ControlClient.read(FileUse(parsing: answer))
    }

    /// Returns a sentence for each file in which the clients seem to store the data, because it lies in a node's folder,
    /// or because the nodes have changed no file. A power cut stops no client, and takes nothing from its files.
    func sparedFilesOfClients(beside use: FileUse) -> Set<Sentence> {
        guard let (paths, since) = filesOfClients else { return [] }
        let layout = mesh.layout
        let data = paths.map(Directory.resolved).filter { path in
            guard let info = try? FileInfo(at: path), info.kind == .regular, !NameHint.isInPackage(path),
                info.modifiedMilliseconds >= since.milliseconds
            else { return false }
            return layout.isInNodeFolder(path) || path.isBelow(layout.directory) && !use.hasChanges
        }
        return Set(data.map { "\(layout.name(of: $0)) loses nothing, because only a client writes to it" })
    }

    /// Returns how the nodes' messages have travelled so far.
    func traffic(isObserved: Bool) throws(Failure) -> Traffic {
        guard mesh.plan.carrier.hasConnections else { return .messages }
        guard isObserved else { return .connections }
        return try messages(after: 0).contains { $0.marks.contains(.datagram) } ? .datagrams : .connections
    }

    /// Returns the crashes since the latest reset.
    ///
    /// - Parameter origin: the time from which theirs count, in microseconds since 1970.
    func crashes(origin: Int64) throws(Failure) -> [History.Crash] {
        try crashEvents().compactMap { event in
            guard let reason = event.crash, let node = event.node, let time = Timestamp(event.time) else { return nil }
            let at = Duration.microseconds(time.milliseconds * 1_000 - origin)
            return History.Crash(of: node.text, at: at, reason: relative(reason), blame: event.blame)
        }
    }

    /// Returns the first crash since the latest reset that shows a bug, unless the user allows crashes.
    func firstBug() throws(Failure) -> History.Crash? {
        plan.passRule.isFinding(.bug) ? try crashes(origin: 0).first { $0.blame == .bug } : nil
    }

    /// Returns the events of the crashes since the latest reset.
    private func crashEvents() throws(Failure) -> [ClusterEvent] {
        var crashes: [ClusterEvent] = []
        let jobs = profile.cast.jobs
        let stream = try EventStream<ClusterEvent>(mesh.layout, waiter, after: eventCursor, follows: false)
        try stream.readAll { event in
            guard event.crash != nil, let node = event.node else { return }
            // The reset has waited until each job succeeded, so this was an attempt that its policy has retried.
            if jobs.contains(node) { return }
            crashes.append(event)
        }
        return crashes.suffix(Self.maxCrashes)
    }

    /// Explains a flaw with its request, its answer and the last error of the node.
    func failure(_ flaw: Flaw) -> Failure {
        let call = flaw.call
        // Old data is not a mistake in hunt.yaml, so the message does not point to a line there.
        let place = flaw.isOldData ? "" : plan.prefix(forRequest: call.operation.name)
        let error = NodeName(text: call.node).flatMap(lastError)
        let answers: [Sentence] = ([call] + client.failures(like: call.operation)).withDistinctAnswers.map {
            "\(node: $0.node): \($0.answer.sentence)"
        }
        client.cancelAll()
        let errors = client.processes.errorLines.map(\.text)
        let ofClient: Sentence? = (ErrorLine.last(in: errors) ?? errors.last).flatMap {
            call.answer.text.contains($0) ? nil : "the client's standard error: \(relative(Sentence($0)))"
        }
        let interruption = (try? status())?.interruptions.first
        let lines: [Sentence?] = [
            "\(place)even without faults, \(flaw.problem)", "request: \(client.text(of: call))",
            answers.joined(separator: "\n"), ofClient, error, interruption,
        ]
        let usual = plan.dialect.advice(on: call, afterWaiting: flaw.wait)
        let roles = call.isRead ? plan.traits.rolesOfReads : plan.traits.rolesOfWrites
        let mayLackRole = plan.traits.isDescribed && roles == nil && mesh.plan.memberRoles.count > 1
        let requests =
            !plan.traits.isAdjustable ? "`client`" : plan.traits.rolesOfWrites == nil ? "`write` and `read`" : "`read`"
        var hint = mayLackRole ? "If some roles take no such requests, set `role` under \(requests) in hunt.yaml\n" : ""
        if call.isRead, profile.missingKeyAnswer?.resembles(call.answer) == true {
            hint += "If followers refuse reads with this answer, put this line into hunt.yaml: unchecked: [followers]\n"
        }
        if flaw.isOldData { hint = hintOnOldData ?? "" }
        return Failure(
            .configuration,
            lines.compactMap(\.self).joined(separator: "\n"),
            advice: Sentence(hint + (flaw.advice ?? usual))
        )
    }

    /// Names the folders outside the nodes' own in which cluster.yaml lets them work; nil if there are none.
    private var hintOnOldData: String? {
        let layout = mesh.layout
        let folders = mesh.plan.foundingMembers.flatMap { node in
            (node.worksOutsideItsFolder(in: layout) ? [node.workingPath(in: layout)] : [])
                + node.linkedFolders(in: layout)
        }
        if folders.isEmpty { return nil }
        let names = folders.distinct.map { $0 == layout.directory ? "your project" : layout.name(of: $0) }
        return "The nodes use \(ReadableText.few(names)), where `up` may have left data\n"
    }

    /// Returns the latest crash of this node or of another, or else the latest error in the node's log.
    private func lastError(of node: NodeName) -> Sentence? {
        // If the daemon does not answer, the log is still there.
        let crashes = (try? crashEvents()) ?? []
        let latest = crashes.last { $0.node == node } ?? crashes.last
        if let latest, let crashed = latest.node, let reason = latest.crash {
            // An exit code alone does not say what went wrong, so quote the log.
            let lines = latest.exit?.code != nil && latest.exit?.isExplained == false ? lastLines(of: crashed) : []
            let quote =
                ErrorLine.aboveTrace(in: lines).map { "; the last error in its log: \($0)" }
                ?? lines.last.map { "; its log ends with: \($0)" }
            return "\(node: crashed) has crashed: \(relative(reason))" + relative(Sentence(quote ?? ""))
        }
        return ErrorLine.last(in: lastLines(of: node)).map {
            "the last error in the node's log: \(relative(Sentence($0)))"
        }
    }

    package func logPath(of node: NodeName) -> String { mesh.layout.logPath(of: node) }

    private func lastLines(of node: NodeName) -> [String] {
        LogFile(of: node, at: mesh.layout.logPath(of: node), timeout: .zero).tail(lines: Self.searchedLogLines)
            .map { String($0.text.prefix(NodeAnswer.maxTextLength)) }
    }

    private func relative(_ text: Sentence) -> Sentence {
        let directory = mesh.layout.directory
        return text.transformed { $0.replacing(directory, with: ".") }.onOneLine
    }

    /// Returns the traffic that faults have not reached, what the programs have used outside the copy, and their mistakes.
    func remarks(from status: ClusterStatus) -> [Sentence] {
        // All nodes run one program, so one breach of Maelstrom's protocol stands for the others.
        let mistakes: [Sentence] = status.nodes.filter { $0.protocolID != nil && $0.state == .ready }
            .compactMap { node in node.reason.map { "\(node: node.name) \($0)" } }
        // The remark has no figures, so that the hunt prints it only once.
        let lateness: [Sentence] =
            status.lateness?.complaint == nil
            ? [] : ["this machine did not keep up with the network, so messages came late"]
        return Array(mistakes.prefix(1)) + lateness + status.unreached + status.caveats + client.remarks
    }

    /// Returns a note if some of these faults cannot reach the files in a node's working directory.
    func noteOnUnreachedFiles(by kinds: [Fault.Kind]) -> Sentence? {
        let outside = mesh.plan.foundingMembers.filter { !mesh.workingPath(of: $0).isWithin(mesh.layout.directory) }
        guard !outside.isEmpty, kinds.contains(where: \.beginsAtFileCalls) else { return nil }
        let names = Sentence.few(outside.map { .node($0.name, role: $0.role?.name) })
        return "disk-error and faults at file calls reach only the files in the cluster's directory, "
            + "and the `directory` of \(names) lies outside it"
    }

    /// Returns why this machine or configuration does not allow a kind of fault; nil if it does.
    func obstacle(to kind: Fault.Kind) throws(Failure) -> Sentence? {
        for need in kind.needs {
            if let obstacle = try obstacle(to: need) { return obstacle }
        }
        if kind == .leave, nodes.count(where: { !mesh.node($0).place.canBeDialled }) > 1 {
            return
                "it could remove the last public node. The other nodes would then be cut off from each other, "
                + "because private nodes accept no incoming connections"
        }
        return kind.obstacle(among: nodes.count).map { Sentence($0) }
    }

    private func obstacle(to need: Fault.Need) throws(Failure) -> Sentence? {
        let wireObstacle: Sentence? = mesh.plan.needsWireProcess ? nil : "cluster.yaml has `wire: off`"
        let copyObstacle = mesh.obstacle.map { Sentence($0) }
        switch need {
        case .links:
            guard wireObstacle == nil, nodes.count > 1 else {
                return wireObstacle ?? "a cluster of one node has no links"
            }
            let network = ActiveFault.network(under: [.slightDelay], nodes: nodes)
            return try refusal(of: APICall(.setFaults, body: network.json.bytes()))
        case .interceptedSyncs, .trackedWrites, .interceptedWrites: return wireObstacle ?? copyObstacle
        case .clocks: return try refusal(of: APICall(.clock, on: nodes[0]) { $0.clockOffsetSeconds = 0 })
        case .changingMembers:
            return mesh.plan.carrier.hasConnections ? copyObstacle : "Maelstrom's nodes are fixed at their start"
        // The profile, the kind and the setup check these without a daemon.
        case .datagrams, .nat, .nodes, .oldVersion, .commands: return nil
        }
    }

    private func refusal(of call: APICall) throws(Failure) -> Sentence? {
        do {
            try ControlClient(mesh.layout, waiter).request(call)
            return nil
        } catch let error where error.exitCode == .failed {
            return error.message
        }
    }
}
