import ClusterClient
import ClusterFiles
import ControlAPI
import Posix
import Time

extension Verb {
    static let ui = Verb(
        name: "ui",
        summary: "print the address of the page that shows the mesh",
        options: [UI.open],
        details: """
            The page shows nodes, links and messages as they are, and lets you act on them. The address contains a key: whoever
            has it can do all that with your cluster.
            """,
        examples: [("ui", "print the address"), ("ui --open", "open the page in your browser")],
        run: UI.run
    )
}

enum UI {
    static let open = CommandOption("open", "open the page in your browser, with xdg-open")

    /// How long to wait for xdg-open to fail. It may also stay as long as the browser.
    private static let patience: Duration = .seconds(2)

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let client = try ControlClient(invocation)
        let address = try client.pageAddress()
        if invocation.wantsJSON { try invocation.console.print(address.json) }
        let url = try url(of: address, client.layout)
        if !invocation.wantsJSON {
            try invocation.console.print(url)
            if let note = address.note { invocation.console.note(note) }
            if let advice = address.advice, invocation.console.isPrivate { invocation.console.note(advice) }
        }
        if invocation.arguments.has(open) { try show(url, client.layout) }
    }

    /// Returns the URL with its key, or throws why the cluster has no page.
    static func url(of address: PageAddress, _ layout: Layout) throws(Failure) -> String {
        guard let url = address.url else {
            throw Failure(
                .failed,
                "this cluster has no page: \(address.note ?? "")",
                advice:
                    "Set `ui` in \(layout.file ?? "cluster.yaml"), then: supervisor down --keep && supervisor up"
            )
        }
        return url
    }

    /// Ends the output of `up` with the address, if only the user sees it: a key does not belong into a log.
    static func mention(_ client: ControlClient, _ invocation: Invocation) {
        let console = invocation.console
        // The daemon may be of an older version, and have no page.
        guard console.isPrivate, !console.isQuiet, !invocation.wantsJSON, let address = try? client.pageAddress() else {
            return
        }
        if let advice = address.advice { console.note(advice) }
        let note = address.note.map { " (\($0))" } ?? ""
        if let url = address.url { console.note("watch it: \(url)\(note)") }
    }

    /// Opens the page by way of a file, because every user can read the arguments of a process, and so a key in them.
    static func show(_ url: String, _ layout: Layout) throws(Failure) {
        let page =
            "<!doctype html><meta name=referrer content=no-referrer><meta http-equiv=refresh content='0;url=\(url)'>\n"
        try reporting(File.replace(layout.pageLinkPath, with: Array(page.utf8), mode: 0o600))
        try open(layout.pageLinkPath, named: url)
    }

    /// Opens a file or an address in the user's browser.
    ///
    /// - Parameter url: what the user should open if that fails.
    static func open(_ target: String, named url: String) throws(Failure) {
        let request = SpawnRequest(
            command: "xdg-open",
            arguments: [target],
            environment: CurrentProcess.environment(),
            standing: .sessionLeader
        )
        let opener = try spawn(request, url)
        let deadline = MonotonicClock.now() + patience
        guard try reporting(Readable.wait(for: [opener.descriptor.rawValue], until: deadline)),
            case .ended(let status) = try reporting(opener.reap()), !status.isSuccess
        else { return }
        throw cannotOpen(url, "xdg-open has found none (\(status))")
    }

    private static func spawn(_ request: SpawnRequest, _ url: String) throws(Failure) -> ProcessHandle {
        do {
            return try request.spawn()
        } catch {
            throw cannotOpen(url, "\(error)")
        }
    }

    private static func cannotOpen(_ url: String, _ reason: String) -> Failure {
        Failure(.failed, "cannot open a browser: \(reason)", advice: "Open this address yourself: \(url)")
    }
}
