import ClusterConfig
import ClusterFiles
import CommandKit
import Copies
import Posix

/// The directory of the lesson's cluster, which keeps the lesson away from the user's own nodes.
enum LessonFolder {
    /// The line of cluster.yaml that marks the directory. The page knows the cluster by the same name.
    private static let mark = "name: mesh-lesson"
    /// The possible names of the directory. A later one is used if the user has something else under the earlier ones.
    private static let names = ["lesson"] + (2...9).map { "lesson-\($0)" }
    /// How many nodes find a free port, so that a class can add some.
    private static let maxNodes = 50
    private static let configurationLimitInBytes = 1 << 20

    /// Returns the directory of an earlier lesson, which may be `here` itself, or makes one in `here`.
    static func findOrCreate(in here: Layout) throws(Failure) -> Layout {
        let places = names.map { Layout(directory: here.directory == "/" ? "/\($0)" : here.path(of: $0)) }
        if let earlier = ([here] + places).first(where: isLesson) { return earlier }
        for place in places where try reporting(FileInfo.ifExists(at: place.directory)) == nil {
            try create(place)
            return place
        }
        throw Failure(
            .failed,
            "\(here.directory) has no free name for the folder of the lesson",
            advice: "Choose another directory with: supervisor -C DIR lesson"
        )
    }

    /// Whether the directory is a lesson's. An unreadable one is not, and neither is another user's, whose cluster.yaml
    /// could run anything.
    private static func isLesson(_ layout: Layout) -> Bool {
        guard [layout.directory, layout.configFile].allSatisfy({ (try? FileInfo(at: $0).uid) == CurrentProcess.uid }),
            let bytes = try? File.read(layout.configFile, limitInBytes: configurationLimitInBytes)
        else { return false }
        return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).contains { $0 == mark }
    }

    private static func create(_ layout: Layout) throws(Failure) {
        var plan = ClusterPlan()
        plan.nodes = maxNodes
        let program = LearnerProgram.forThisMachine
        let text = configuration(basePort: try PortClaim(for: plan).basePort, program)
        try reporting(Directory.create(layout.directory))
        try reporting(File.create(layout.path(of: program.file), with: Array(program.text.utf8)))
        try reporting(File.create(layout.configFile, with: Array(text.utf8)))
    }

    private static func configuration(basePort: Int, _ program: LearnerProgram) -> String {
        """
        # The mesh of `supervisor lesson`, which knows it by its name.
        \(mark)
        nodes: 9
        base_port: \(basePort)
        mesh: {topology: partial, degree: 3}   # few links, so that a transaction needs several hops

        overrides:
          # Your own node. The lesson deletes the folder node-10 at each step, so keep the program outside.
          node-10: {command: [\(program.interpreter), ../\(program.file)]}

        """
    }
}
