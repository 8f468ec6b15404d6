import ClusterConfig
import ControlAPI
import Posix
import Testing

@testable import ClusterFiles
@testable import Daemon
@testable import DaemonAPI

@Suite struct ClusterSetupTests {
    private func withLayout(_ configuration: String, _ body: (Layout) throws -> Void) throws {
        try withTemporaryLayout { layout in
            try File.create(layout.configFile, with: Array(configuration.utf8))
            try body(layout)
        }
    }

    @Test func nodesCanBeStoppedWhateverTheFileSays() throws {
        try withLayout("nodes: [\n") { layout in
            #expect(throws: APIError.self) { try ClusterSetup.load(layout, variables: [:]) }
            let setup = ClusterSetup.forStopping(layout, variables: [:])
            #expect(!setup.canStart)
            #expect(setup.plan.lifecycle.restart == .never)
            #expect(setup.plan.lifecycle.health == nil)
        }
    }

    @Test func theWayToStopIsKeptWhereOnlyTheTemplateIsWrong() throws {
        try withLayout("template: missing\nstop: {signal: INT, timeout: 2s}\n") { layout in
            #expect(throws: APIError.self) { try ClusterSetup.load(layout, variables: [:]) }
            let setup = ClusterSetup.forStopping(layout, variables: [:])
            #expect(setup.plan.lifecycle.stop.signal == .interrupt)
            #expect(setup.plan.lifecycle.stop.timeout == .seconds(2))
        }
    }
}
