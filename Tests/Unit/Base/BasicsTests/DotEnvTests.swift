import Testing

@testable import Basics

@Suite(".env files")
struct DotEnvTests {
    @Test(
        arguments: [
            ("", [:]),
            ("# comment\n\n  \t\n", [:]),
            ("A=1\r\nB='2'\rC=3", ["A": "1", "B": "2", "C": "3"]),
            ("\u{FEFF}A=1\n\u{FEFF}B=2", ["A": "1", "B": "2"]),
            ("  export  A = 1", ["A": "1"]),
            ("exported=1\nexport =2", ["exported": "1", "export": "2"]),
            ("\u{A0}A\u{A0}=\u{A0}x\u{A0}y\u{A0}# comment", ["A": "x\u{A0}y"]),
            ("log.level=1\n2-B=2", ["log.level": "1", "2-B": "2"]),
            ("A=1\nA=2", ["A": "2"]),
            ("A=\nB= # comment", ["A": "", "B": ""]),
            ("A= x y \t# comment", ["A": "x y"]),
            ("A=x=y\nB=it's\nC=$HOME\nD=à", ["A": "x=y", "B": "it's", "C": "$HOME", "D": "à"]),
            (#"A='x # \n "${y}"' # comment"#, ["A": #"x # \n "${y}""#]),
            (#"A="x # \n'y'""#, ["A": "x # \n'y'"]),
            ("A=\"x\r\nB=y\"\r\nC='\n# z\n'", ["A": "x\nB=y", "C": "\n# z\n"]),
        ] as [(String, [String: String])]
    )
    func usualLinesAreReadWithoutARemark(text: String, values: [String: String]) {
        let settings = DotEnv(Array(text.utf8))
        #expect(settings.values == values)
        #expect(settings.environment == values)
        #expect(settings.remarks.isEmpty)
    }

    @Test(
        arguments: [
            ("A=#ff0000", "#ff0000", .hash), ("A=x#y # z", "x#y", .hash),
            ("A=${B}/x", "${B}/x", .variable), (#"A="${B}\t""#, "${B}\t", .variable),
            ("A=`x`", "x", .backticks), ("A: x", "x", .colon),
            (#"A="C:\new\dir""#, #"C:\new\dir"#, .unknownEscape),
            ("A='x", nil, .strayQuote), ("A=\"x", nil, .strayQuote), (#"A="{"a":1}""#, nil, .strayQuote),
            ("A=\0", nil, .notText),
        ] as [(String, String?, DotEnvOddity)]
    )
    func anOddLineIsLeftToTheProgramAndTheOthersAreKept(line: String, value: String?, oddity: DotEnvOddity) {
        let settings = DotEnv(Array("A=earlier\nB='1\n'\n\(line)\nC=\"2\"\n".utf8))
        #expect(settings["A"] == value)
        #expect(settings.environment == ["B": "1\n", "C": "2"])
        #expect(settings.remarks == [DotEnv.Remark(line: 4, key: "A", oddity: oddity)])
    }

    @Test(arguments: [(#""\t\r\"\\\${x}""#, "\t\r\"\\${x}"), ("“x”", "“x”")])
    func someValuesArePassedOnWithARemark(text: String, value: String) {
        let settings = DotEnv(Array("A=\(text)".utf8))
        #expect(settings.environment == ["A": value])
        #expect(settings.remarks.map(\.line) == [1])
    }

    @Test(arguments: ["A", "=1", "// A=1", "[section]", "set A=1"])
    func aLineThatIsNoSettingIsSkipped(line: String) {
        let settings = DotEnv(Array("\(line)\nB=1".utf8))
        #expect(settings.environment == ["B": "1"])
        let expected = ".env:1: the line is skipped: expected KEY=VALUE, or '#' before a comment"
        #expect(settings.remarks.map { $0.description(in: ".env") } == [expected])
    }

    @Test func latin1LosesOnlyTheValuesThatAreNotASCII() {
        let settings = DotEnv("# café\nA=é\nB=1 # é".unicodeScalars.map { UInt8($0.value) })
        #expect(settings.values == ["B": "1"])
        #expect(settings.remarks == [DotEnv.Remark(line: 2, key: "A", oddity: .notText)])
    }
}
