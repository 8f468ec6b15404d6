import JSON
import Testing

#if DEBUG
    @Suite struct QuickBuildTests {
        /// A failed precondition prints its message only if assertions are on.
        @Test func anOptimisedTargetKeepsItsAssertions() async throws {
            let result = try await #require(processExitsWith: .failure, observing: [\.standardErrorContent]) {
                let key = "a"
                _ = [key: 1, key: 2] as JSONValue
            }
            #expect(String(decoding: result.standardErrorContent, as: UTF8.self).contains("is repeated"))
        }

        @Test(arguments: [["version"], ["bench", "broadcast", "--in-place"], ["hunt", "again", "missing.story"]])
        func theRemarkIsOnlyForPeople(command: [String]) throws {
            let cluster = try TestCluster()
            let plain = try run(Executables.supervisor, command, in: cluster.folder)
            let quiet = try run(Executables.supervisor, command + ["--quiet"], in: cluster.folder)
            #expect(plain.errors.contains("quick build"))
            #expect(!(plain.output + quiet.errors).contains("quick build"))
        }
    }
#endif
