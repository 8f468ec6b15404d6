import Basics
import CommandKit
import ControlAPI
import TestSupport
import Testing

@testable import Export

@Suite("An export is as the files in Cases expect")
struct ExportCaseTests {
    @Test(arguments: try Transcript.all())
    func theOutputIsAsExpected(transcript: Transcript) throws {
        for report in try transcript.mismatches(running: output) { Issue.record("\(report)") }
    }

    private func output(of command: Transcript.Command) throws -> String {
        let arguments = try ArgumentParser.parse(["-C", command.folder] + command.arguments, verbs: [.export]).arguments
        let console = Console(environment: [:], arguments: arguments)
        let invocation = Invocation(verb: .export, arguments: arguments, console: console)
        let export: Export.Output
        do {
            export = try Export.translate(invocation, shell: command.variables)
        } catch {
            return "exit code \(error.exitCode.rawValue): \(error.text.plain)"
        }
        let text = export.text + export.notes.map { "note: \($0)\n" }.joined()
        // These two hold for every line, whatever a case greps for, and no rewriting can make them pass.
        #expect(!text.contains("hunter2"), "the secret of a case has leaked")
        #expect(!text.unicodeScalars.contains { $0.properties.generalCategory == .privateUse }, "a mark is left")
        return text.replacing(Version.current, with: "VERSION")
    }
}
