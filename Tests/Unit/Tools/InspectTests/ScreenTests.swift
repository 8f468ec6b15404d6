import Posix
import Testing

@testable import Inspect

@Suite struct ScreenTests {
    @Test func aFrameIsNoLargerThanItsWindow() {
        let text = "123456\n\u{1B}[32m12345678\u{1B}[0m\n12345\nbelow"
        let frame = Screen.frame(text, in: Terminal.Size(columns: 6, rows: 4))
        #expect(frame == "\u{1B}[H123456\n\u{1B}[32m123456\u{1B}[0m\n12345\u{1B}[K\n\u{1B}[J")
    }
}
