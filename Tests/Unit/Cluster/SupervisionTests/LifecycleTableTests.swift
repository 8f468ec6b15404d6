import Basics
import Foundation
import TestSupport
import Testing

@testable import Supervision

@Suite("The table of the node's lifecycle")
struct LifecycleTableTests {
    @Test func everyTransitionIsAsRecorded() throws {
        let path = "Tests/Support/lifecycle.txt"
        let recorded = try String(contentsOfFile: repositoryPath(path), encoding: .utf8)
        #expect(recorded == LifecycleTable.text, "if the change is intended, \(path) becomes:\n\(LifecycleTable.text)")
    }

    @Test(arguments: Situation.allCases)
    func staleEventsChangeNothing(_ situation: Situation) {
        for event in Event.allCases where event.isAboutProcess {
            var node = situation.node
            #expect(event.apply(to: &node, SpawnID(0), at: Situation.now).isEmpty, "\(event)")
            #expect("\(node)" == "\(situation.node)", "\(event)")
        }
    }

    @Test(arguments: Situation.allCases)
    func actionsArmExactlyTheDeadlineThatHolds(_ situation: Situation) {
        for event in Event.allCases {
            var node = situation.node
            var armed = event == .deadline ? nil : node.deadline
            for action in event.apply(to: &node, Situation.process, at: Situation.now) {
                if case .arm(let deadline) = action { armed = deadline }
                if case .disarm = action { armed = nil }
            }
            #expect(armed == node.deadline, "\(event)")
        }
    }

    /// A shell answers these from within carrying them out.
    @Test(arguments: Situation.allCases)
    func whatIsAnsweredComesLast(_ situation: Situation) {
        for event in Event.allCases {
            var node = situation.node
            for action in event.apply(to: &node, Situation.process, at: Situation.now).dropLast() {
                #expect(!action.isAnswered, "\(event)")
            }
        }
    }

    @Test(arguments: Situation.allCases)
    func situationsAreWhatTheyAreCalled(_ situation: Situation) {
        let name = situation.rawValue.prefix { $0 != "," }
        let shown = situation == .removed ? .stopped : NodeState(rawValue: String(name))
        #expect(situation.node.state == shown)
    }
}

extension LifecycleAction {
    fileprivate var isAnswered: Bool {
        switch self {
        case .spawn, .verifyGroupEmpty: true
        case .signal, .killGroup, .arm, .disarm, .report, .refuse, .removed: false
        }
    }
}
