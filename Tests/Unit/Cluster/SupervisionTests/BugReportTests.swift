import Supervision
import Testing

struct BugReportTests {
    @Test(arguments: [
        (
            "SUMMARY: AddressSanitizer: heap-use-after-free node.c:9 in main",
            "AddressSanitizer: heap-use-after-free node.c:9 in main"
        ),
        ("SUMMARY: ThreadSanitizer: data race node.c:4 in run", "ThreadSanitizer: data race node.c:4 in run"),
        ("node.c:3:7: runtime error: division by zero", "node.c:3:7: runtime error: division by zero"),
        ("WARNING: DATA RACE", "data race"),
        ("==17== ERROR SUMMARY: 2 errors from 1 contexts", "2 errors from 1 contexts"),
        (
            "2026/01/01 10:00:00 http: panic serving [::1]:4001: runtime error: index out of range",
            "panic: runtime error: index out of range"
        ),
        ("Segmentation fault", "Segmentation fault"),
        ("Aborted (core dumped)", "Aborted"),
        ("./start.sh: line 3:  4711 Aborted                 (core dumped) ./server", "Aborted"),
    ])
    func reportIsQuoted(line: String, summary: String) {
        #expect(BugReport(line: line)?.summary == summary)
    }

    @Test(arguments: [
        "==17== ERROR SUMMARY: 0 errors from 0 contexts",
        "==17== HEAP SUMMARY: ",
        "SUMMARY: 3 peers",
        "Aborted",
        "Segmentation fault handler installed",
        "config: line 3: Aborted parsing",
        "./start.sh: line 3:  4711 Killed                  ./server",
        "SUMMARY: UndefinedBehaviorSanitizer: undefined-behavior node.c:3:7 in",
        "panic: runtime error: index out of range",
    ])
    func otherLineIsNoReport(line: String) {
        #expect(BugReport(line: line) == nil)
    }
}
