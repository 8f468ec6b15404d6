import CExamples
import Posix

/// The node that a class edits in the last step of the lesson. It speaks HTTP, so it needs no package.
///
/// Its sources are in `Examples/Lesson`, and are compiled into the program.
struct LearnerProgram {
    let interpreter: String
    let file: String
    let text: String

    /// The first program whose interpreter is in PATH. Without any, the last step names the missing one.
    static var forThisMachine: LearnerProgram { [python, javaScript].first(where: \.canRun) ?? python }

    private var canRun: Bool {
        let folders = CurrentProcess.environment()["PATH"]?.split(separator: ":") ?? []
        return folders.contains { (try? FileInfo(at: "\($0)/\(interpreter)")) != nil }
    }

    private static let python = LearnerProgram(interpreter: "python3", lesson_python_node())
    private static let javaScript = LearnerProgram(interpreter: "node", lesson_javascript_node())

    private init(interpreter: String, _ embedded: UnsafePointer<example_file>) {
        self.interpreter = interpreter
        file = String(cString: embedded.pointee.path)
        text = String(cString: embedded.pointee.text)
    }
}
