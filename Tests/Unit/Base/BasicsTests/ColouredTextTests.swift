import Basics
import Testing

@Suite struct ColouredTextTests {
    @Test func onlyColoursAreSetApart() {
        let text = ColouredText("é\u{1B}[1;32mb\u{1B}[2Jc\u{1B}[")
        #expect(text.plain == "éb\u{1B}[2Jc\u{1B}[")
        #expect(text.coloured { $0.filter { $0 != "\u{1B}" } } == "é\u{1B}[1;32mb[2Jc[\u{1B}[0m")
    }

    @Test func plainTextGetsNoColours() {
        #expect(ColouredText("a").coloured { $0 } == "a")
    }
}
