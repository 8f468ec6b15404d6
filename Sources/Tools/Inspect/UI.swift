import ClusterFiles
import CommandKit
import ControlAPI
import Posix

extension Verb {
    package static let ui = Verb(
        name: "ui",
        summary: "print the address of the cluster's web page",
        options: [UI.open],
        details: """
            The page shows the nodes, links and messages live, and lets you control them. The address contains a secret
            key. Anybody who has the address and can reach it can control your cluster.
            """,
        examples: [("ui", "print the address"), ("ui --open", "open the page in your browser")],
        run: UI.run
    )
}

package enum UI {
    static let open = CommandOption("open", "open the page in your browser, with xdg-open")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let client = try ControlClient(invocation)
        let address = try client.pageAddress()
        if invocation.wantsJSON { try invocation.console.print(address.json) }
        let url = try url(of: address, client.layout)
        if !invocation.wantsJSON {
            try invocation.console.print(url)
            if let note = address.note { invocation.console.note("the page is not on its usual port: \(note)") }
            if invocation.console.isPrivate { advise(on: address, client.layout, invocation.console) }
        }
        if invocation.arguments.has(open) { try show(url, client.layout) }
    }

    /// Returns the URL with its key, or throws why the cluster has no page.
    package static func url(of address: PageAddress, _ layout: Layout) throws(Failure) -> String {
        guard let url = address.url else {
            if layout.directory == CurrentProcess.environment()[TemporaryRoot.clusterVariable] {
                throw Failure(
                    .failed,
                    "the cluster of `run` has no live page",
                    advice: "Save one with: supervisor record run.html"
                )
            }
            throw Failure(
                .failed,
                "this cluster has no page: \(address.note ?? "")",
                advice:
                    "Set `ui` in \(layout.configName), then: supervisor up --update"
            )
        }
        return url
    }

    /// Ends the output of `up` with the address, if only the user sees it: a key does not belong into a log.
    package static func mention(_ client: ControlClient, _ invocation: Invocation) {
        let console = invocation.console
        // The nodes have started, so a daemon that no longer answers must not fail the command.
        guard console.isPrivate, !console.isQuiet, !invocation.wantsJSON, let address = try? client.pageAddress() else {
            return
        }
        advise(on: address, client.layout, console)
        let note = address.note.map { " (\($0))" } ?? ""
        if let url = address.url { console.note("watch it: \(url)\(note)") }
    }

    /// Says what keeps the user from the page, or what does not keep others from it.
    private static func advise(on address: PageAddress, _ layout: Layout, _ console: Console) {
        if let advice = address.advice { console.note(advice) }
        guard let url = address.url else { return }
        // A mistake in cluster.yaml is no concern of the running cluster.
        if !url.hasPrefix("http://localhost:") || (try? layout.loadPlan())?.pageAccess.isLocal == false {
            console.note("others may reach the page; only the key in its address protects the cluster")
        }
    }

    /// Opens the page by way of a file, because every user can read the arguments of a process, and so a key in them.
    package static func show(_ url: String, _ layout: Layout) throws(Failure) {
        let page =
            "<!doctype html><meta name=referrer content=no-referrer><meta http-equiv=refresh content='0;url=\(url)'>\n"
        try reporting(File.replace(layout.pageLinkPath, with: Array(page.utf8), mode: 0o600))
        try Browser.open(layout.pageLinkPath, named: url)
    }
}
