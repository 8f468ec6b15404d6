import BuiltInNode
import Posix

CurrentProcess.exit(WorkerProcess.run(Array(CommandLine.arguments.dropFirst())))
