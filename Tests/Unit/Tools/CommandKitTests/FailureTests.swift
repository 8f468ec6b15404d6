import CommandKit
import ControlAPI
import Testing

@Suite struct FailureTests {
    @Test func theKindOutlastsChangesOfTheTextAndTheExitCode() {
        let failure = Failure.incompatibleCluster.prefixed(with: "line 3").advising("Retry").exiting(with: .noCluster)
        #expect(failure.kind == .incompatibleCluster)
    }

    @Test func theKindOfARefusalFollowsFromItsCodeAndReason() {
        #expect(Failure(APIError(.notFound, "unknown path")).kind == .incompatibleCluster)
        #expect(Failure(APIError(.conflict, "late", reason: .startupTimedOut)).kind == .refused(.startupTimedOut))
        #expect(Failure(APIError(.conflict, "late")).kind == .other)
    }
}
