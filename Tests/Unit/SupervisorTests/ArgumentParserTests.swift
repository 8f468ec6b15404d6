import Testing

@testable import CommandKit
@testable import Inspect
@testable import Supervisor

@Suite struct ArgumentParserTests {
    private func parse(_ words: String...) throws -> (verb: Verb?, arguments: ParsedArguments) {
        try ArgumentParser.parse(words, verbs: Verb.all)
    }

    private func failure(_ words: String...) -> Failure? {
        do {
            _ = try ArgumentParser.parse(words, verbs: Verb.all)
            return nil
        } catch {
            return error
        }
    }

    @Test func globalOptionsMayStandAnywhere() throws {
        for words in [
            ["-C", "d", "--json", "up", "3"], ["up", "-Cd", "3", "--json"], ["up", "3", "--json", "--directory=d"],
        ] {
            let (verb, arguments) = try ArgumentParser.parse(words, verbs: Verb.all)
            #expect(verb?.name == "up")
            #expect(arguments.operands == ["3"])
            #expect(arguments[.directory] == "d")
            #expect(arguments.has(.json))
        }
    }

    @Test func theOptionsOfRunEndAtItsCommand() throws {
        #expect(try parse("run", "5", "-q", "--", "ls", "-q").arguments.operands == ["5", "ls", "-q"])
        #expect(try parse("run", "npm", "--", "-q").arguments.operands == ["npm", "--", "-q"])
    }

    @Test func valuesComeInFourSpellings() throws {
        #expect(try parse("logs", "-n", "5").arguments[Logs.lines] == "5")
        #expect(try parse("logs", "-n5").arguments[Logs.lines] == "5")
        #expect(try parse("logs", "--lines", "5").arguments[Logs.lines] == "5")
        #expect(try parse("logs", "--lines=5").arguments[Logs.lines] == "5")
        #expect(try parse("logs", "--lines=").arguments[Logs.lines] == "")
    }

    @Test func lettersCanBeJoined() throws {
        let arguments = try parse("logs", "-fqn", "7", "node-2").arguments
        #expect(arguments.has(Logs.follow) && arguments.has(.quiet))
        #expect(arguments[Logs.lines] == "7")
        #expect(arguments.operands == ["node-2"])
    }

    @Test func aliasesNameTheirVerb() throws {
        #expect(try parse("ps").verb?.name == "status")
    }

    @Test func numbersDashesAndWhatIsBehindTwoDashesAreOperands() throws {
        #expect(try parse("up", "-1").arguments.operands == ["-1"])
        #expect(try parse("send", "-").arguments.operands == ["-"])
        #expect(try parse("send", "--", "--json").arguments.operands == ["--json"])
        #expect(try parse("up", "").arguments.operands == [""])
    }

    @Test(arguments: [
        (["–-lines", "5"], "--lines"), (["-–lines", "5"], "--lines"), (["—lines=5"], "--lines=5"), (["−n", "5"], "-n"),
    ])
    func anOptionMayHaveTypographicDashes(words: [String], plain: String) throws {
        let arguments = try ArgumentParser.parse(["logs"] + words, verbs: Verb.all).arguments
        #expect(arguments[Logs.lines] == "5")
        #expect(arguments.respelled == [plain])
        #expect(arguments.operands == [])
    }

    @Test func otherWordsKeepTheirTypographicDashes() throws {
        #expect(try parse("logs", "–nothing", "—", "--", "—json").arguments.operands == ["–nothing", "—", "—json"])
        #expect(try parse("exec", "1", "echo", "—json").arguments.operands == ["1", "echo", "—json"])
        #expect(try parse("logs", "-C", "—json").arguments[.directory] == "—json")
        #expect(try parse("logs", "--json").arguments.respelled == [])
    }

    @Test func whatIsUnknownIsRefusedWithTheNearest() {
        #expect(failure("stauts")?.message == "unknown command \"stauts\"; did you mean status?")
        #expect(failure("stat")?.message == "unknown command \"stat\"; did you mean status?")
        #expect(failure("hepl")?.message == "unknown command \"hepl\"; did you mean help?")
        #expect(failure("--foreground", "up")?.message == "--foreground must come after the command")
        #expect(failure("up", "--tiemout", "3s")?.message == "unknown option --tiemout; did you mean --timeout?")
        #expect(failure("up", "-x")?.message == "unknown option -x")
        #expect(failure("up", "--foreground=1")?.message == "--foreground takes no value")
        #expect(failure("up", "--timeout")?.message == "--timeout needs a value: TIME")
        #expect(failure("up", "-x")?.exitCode == .usage)
    }

    /// A suggestion that means something else is worse than none.
    @Test(arguments: [
        ("ls", "status"), ("list", "status"), ("quit", "down"), ("pu", "up"), ("sotp", "stop"), ("upp", "up"),
        ("snd", "send"), ("lgos", "logs"), ("partitoin", "partition"), ("LS", "status"), ("par", "partition"),
    ])
    func unknownVerbsHaveANearestOne(typed: String, meant: String) {
        #expect(failure(typed)?.message == "unknown command \"\(typed)\"; did you mean \(meant)?")
    }

    @Test(arguments: ["ip", "cat", "get", "xyz", "us", "foo", "tend", "elp", "git"])
    func nonsenseGetsNoSuggestion(typed: String) {
        #expect(failure(typed)?.message == "unknown command \"\(typed)\"")
    }

    @Test func otherWordsLeadToVerbs() {
        let names = Set(Verb.all.filter { !$0.isHidden }.flatMap(\.names))
        for (word, verb) in Verb.otherWords {
            #expect(names.contains(verb) && !names.contains(word), "\(word)")
        }
    }

    @Test func upTakesItsNumberInTwoWays() throws {
        func count(_ words: String...) throws -> Int? {
            try Up.count(try ArgumentParser.parse(["up"] + words, verbs: Verb.all).arguments, of: .up)
        }
        #expect(try count() == nil)
        #expect(try count("3") == 3)
        #expect(try count("--nodes", "3") == 3)
        #expect(try count("3", "-n3") == 3)
        #expect(throws: Failure.self) { try count("1", "2") }
        let failure = #expect(throws: Failure.self) { try count("3", "--nodes", "4") }
        #expect(failure?.message == "up 3 contradicts --nodes 4; write only one of them")
    }

    @Test func aVerbsOwnOptionsStandBehindIt() {
        #expect(failure("--foreground", "up") != nil)
        #expect(failure("status", "--foreground") != nil)
    }

    @Test(arguments: [("undelete", ["1", "2"]), ("stop", []), ("down", ["1"]), ("send", ["{}", "{}"])])
    func countsOfOperandsAreChecked(name: String, operands: [String]) throws {
        let verb = try #require(Verb.all.first { $0.name == name })
        var arguments = ParsedArguments()
        arguments.operands = operands
        #expect(throws: Failure.self) { try verb.check(arguments) }
    }

    @Test(arguments: ["0", "-1", "abc", "1001", "1.5", "", "+3", "99999999999999999999"])
    func countsOutOfRangeAreRefused(text: String) throws {
        var arguments = ParsedArguments()
        arguments.operands = [text]
        #expect {
            _ = try arguments.count(in: 1...1_000, of: .up)
        } throws: { error in
            guard let failure = error as? Failure else { return false }
            return failure.exitCode == .usage && failure.message.plain.hasSuffix("not \"\(text)\"")
        }
    }

    @Test(arguments: [
        ["--grep", "("], ["--grep", "a{2,1}"], ["--link", "1"], ["--link", "1-1"], ["--link", "1-x"], ["x"],
        ["-n", "-1"], ["-n", "some"],
    ])
    func wrongArgumentsOfMessagesAreAUsageError(_ words: [String]) {
        #expect(Program.run(["-C", "/nonexistent", "-q", "messages"] + words) == ExitCode.usage.rawValue)
    }
}
