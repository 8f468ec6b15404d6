import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Inspect
import JSON

// `lesson` starts a cluster and opens its page. The steps of the lesson run in the browser: see lesson.js in
// CPage/files.
//
//     LessonFolder     finds or creates the cluster's directory
//     LearnerProgram   the node that the class edits, which is written into that directory

extension Verb {
    static let lesson = Verb(
        name: "lesson",
        summary: "start a guided lesson on distributed systems in the browser",
        options: [Lesson.noOpen],
        details: """
            Starts nine nodes in the folder `lesson`, and prints the address of the lesson's page. In a terminal, it
            also opens the page in your browser.

            The lesson shows gossip, a crash, a partition and a lost message. It ends with a node that you can edit.
            Your other clusters are not affected. If the folder exists from an earlier lesson, it is used again.
            """,
        examples: [("lesson", "start the lesson in your browser"), ("lesson --no-open", "only print its address")],
        run: Lesson.run
    )
}

enum Lesson {
    static let noOpen = CommandOption("no-open", "do not open a browser")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        guard !invocation.arguments.has(.file) else {
            throw .usage("the lesson has a configuration of its own; leave out --file", of: invocation.verb)
        }
        let console = invocation.console
        let layout = try LessonFolder.findOrCreate(in: invocation.exactLayout())
        let client = try DaemonStart(layout, console, DaemonWaiter(invocation, layout)).findOrStart().client
        // The page starts the nodes that do not run, and waits for the mesh.
        if try client.status().nodes.isEmpty { _ = try client.addNodes(AddNodes(.configured)) }
        let address = try client.pageAddress()
        let url = try UI.url(of: address, layout).split(separator: "#").joined(separator: "?lesson#")
        if invocation.wantsJSON {
            return try console.print(["url": .string(url), "directory": .string(layout.directory)])
        }
        try console.print(url)
        if let advice = address.advice, console.isPrivate { console.note(advice) }
        console.note(
            "End the lesson, and delete its nodes' data, with: supervisor -C \(ReadableText.forShell(layout.directory)) down"
        )
        guard console.isPrivate, !invocation.arguments.has(noOpen) else { return }
        do {
            try UI.show(url, layout)
        } catch {
            console.note(sentence: "\(error.message)\nOpen the address above yourself.")
        }
    }
}
