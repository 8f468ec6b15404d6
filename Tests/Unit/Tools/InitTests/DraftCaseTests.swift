import ClusterFiles
import CommandKit
import ControlAPI
import TestSupport
import Testing

@testable import Init

@Suite("A draft is as the files in Cases expect")
struct DraftCaseTests {
    @Test(arguments: try Transcript.all())
    func theDraftIsAsExpected(transcript: Transcript) throws {
        for report in try transcript.mismatches(running: draft) { Issue.record("\(report)") }
    }

    private func draft(of command: Transcript.Command) throws -> String {
        let file = try #require(ArgumentParser.parse(command.arguments, verbs: [.initialise]).arguments[Init.from])
        do {
            let text = try Init.translate(file, in: Layout(directory: command.folder)).draft.text
            #expect(!text.contains("hunter2"), "the secret of a case has leaked")
            return text
        } catch {
            return "exit code \(error.exitCode.rawValue): \(error.text.plain)"
        }
    }
}
