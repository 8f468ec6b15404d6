import Basics
import Supervision
import Testing

@Suite struct CrashReasonTests {
    private func reason(_ log: String) -> CrashReason? {
        CrashReason(log: log.split(separator: "\n").map(String.init))
    }

    @Test(arguments: [
        (
            "Error: not open\n    at send (/a/node_modules/ws/ws.js:4:1)\n    at file:///a/index.js:9:3\nNode.js v20",
            "Error: not open (index.js:9)"
        ),
        (
            "/a/peer.js:2\nlet a = ;\n        ^\n\nSyntaxError: Unexpected token\n    at load (/a/index.js:1:1)",
            "SyntaxError: Unexpected token (peer.js:2)"
        ),
        (
            "/a/peer.js:3\n\n\n\nSyntaxError: Unexpected end of input\n    at load (/a/index.js:1:1)",
            "SyntaxError: Unexpected end of input (peer.js:3)"
        ),
        (
            """
            Traceback (most recent call last):
              File "/a/main.py", line 3, in pay
              File "/usr/lib/python3.11/os.py", line 679, in __getitem__
            KeyError: 'ann'
            During handling of the above exception, another exception occurred:
            Traceback (most recent call last):
              File "/a/main.py", line 5, in pay
            bank.Refused: no
            """,
            "bank.Refused: no, caused by KeyError: 'ann' (main.py:3)"
        ),
        (
            "panic: no\ngoroutine 1 [running]:\npanic()\n\t/go/src/runtime/panic.go:8\nmain.main()\n\t/a/main.go:5 +0x1",
            "panic: no (main.go:5)"
        ),
        (
            """
            Exception in thread "main" Refused: no
            \tat Bank.main(Bank.java:9)
            Caused by: java.io.IOException: full
            \tat java.base/java.io.Writer.write(Writer.java:1)
            \tat Bank.save(Bank.java:4)
            """,
            "Refused: no, caused by java.io.IOException: full (Bank.java:4)"
        ),
        ("thread 'main' panicked at src/main.rs:4:9:\nno", "panic: no (main.rs:4)"),
        ("thread 'main' panicked at 'no', src/main.rs:4:9", "panic: no (main.rs:4)"),
        ("Error: first\n    at /a/index.js:1:1\n\u{1B}[31mError: second\u{1B}[0m", "Error: second"),
    ])
    func namesTheReasonAndTheOwnSource(log: String, summary: String) {
        #expect(reason(log)?.summary == summary)
        #expect(reason(log)?.laterLine == nil)
    }

    @Test(arguments: ["", "listening", "Error count is 0", "ignored an Error: no", "  File \"a\", line 1"])
    func ordinaryLinesAreNoReason(log: String) {
        #expect(reason(log) == nil)
    }

    @Test func aProgramMayOutliveItsError() {
        #expect(reason("Error: no\n    at /a/index.js:1:1\nthe disk is full")?.laterLine == "the disk is full")
    }

    @Test(arguments: [
        ("Error: Cannot find module 'dotenv/config'", "Install it with: npm install dotenv"),
        ("Error [ERR_MODULE_NOT_FOUND]: Cannot find package '@a/b' imported", "Install it with: npm install @a/b"),
        ("Error: Cannot find module './peer'", "Check the path of that file, including its extension"),
        ("Error: Cannot find module 'a; b'", "Check the path of that file, including its extension"),
        ("TypeError: no\n    at /a/index.js:7:1", "Look at line 7 of /a/index.js"),
    ])
    func saysWhatToDo(log: String, advice: String) {
        #expect(reason(log)?.advice == advice)
    }
}
