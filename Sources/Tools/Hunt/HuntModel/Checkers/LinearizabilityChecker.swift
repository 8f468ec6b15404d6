import Basics
import ControlAPI
import HuntStories

/// Checks that the history is linearizable: that each key behaves like one variable, at which every request takes effect
/// at one moment between its start and its answer. ``LinearizationSearch`` decides that; this type explains its result.
struct LinearizabilityChecker: Checker {
    let name = "register"
    let promise = "every read returns the latest write"
    let needs = CheckerNeeds(writes: .replace, readsDuringFaults: true)
    /// After so many states of one key, the answer is unknown.
    var maxStates = 200_000

    func verdict(on observation: Observation) -> Verdict {
        let history = observation.history
        let calls = history.bindingCalls
        var doubt: Sentence?
        for (key, calls) in Dictionary(grouping: calls, by: \.key).sorted(on: \.key) {
            let isFirst = key == ClientRequest.key(1)
            let register = Register(
                calls: calls,
                initial: isFirst ? history.initial : nil,
                unconfirmed: isFirst ? history.earlier.filter { $0 != history.initial }.sorted() : []
            )
            switch LinearizationSearch.run(on: register, maxStates: maxStates) {
            case .linearizable: break
            case .violated(let call, let setters): return .broken(breach(at: call, after: setters, register, history))
            case .gaveUp:
                doubt =
                    "too many requests for the key \(key) overlap in time, "
                    + "so the search for a valid order of them gave up"
            }
        }
        if let breach = FinalReads(history).silence ?? lostKey(history) { return .broken(breach) }
        let isObserved = calls.contains {
            $0.outcome == .mismatch || $0.isAcknowledged && ($0.isRead || $0.operation.expected != nil)
        }
        let lack: Sentence =
            history.excused.isEmpty ? "no read was answered" : "a removed node may have had the only copy of each key"
        return (doubt ?? (isObserved && !restsOnExcuses(history) ? nil : lack)).map(Verdict.unknown) ?? .kept
    }

    /// Returns whether a write was lost, and the excuses have left no final read to check.
    private func restsOnExcuses(_ history: History) -> Bool {
        guard history.removals != nil,
            !history.bindingCalls.contains(where: { $0.isRead && history.after.contains($0) })
        else {
            return false
        }
        var strict = history
        strict.removals = nil
        return verdict(on: Observation(strict)).breach != nil
    }

    /// Finds a written key that a node reports as missing. The linearization search ignores such error answers.
    private func lostKey(_ history: History) -> Breach? {
        let writes = Dictionary(history.calls.filter { !$0.isRead && $0.isAcknowledged }.map { ($0.key, $0) }) { $1 }
        for read in history.after where read.answer.isMissingKey {
            guard let write = writes[read.key], let value = write.value, history.bindingCalls.contains(read) else {
                continue
            }
            let text: Sentence =
                "\(node: read.node) has no value for \(read.key) (\(read.answer.sentence)), although \(value) was acknowledged"
            return Breach(of: name, .convergence, text, witnesses: [write, read], values: [value])
        }
        return nil
    }

    /// Explains why no order fits a call.
    ///
    /// - Parameter setters: the writes whose value the register may have held instead.
    private func breach(at call: Call, after setters: [Call], _ register: Register, _ history: History) -> Breach {
        let claimed = call.isRead ? call.found : call.operation.expected.flatMap { $0.isEmpty ? nil : $0 }
        let before = register.calls.filter { $0 != call && $0.began <= call.ended }.sorted(on: \.ended)
        let origin = before.last { $0.mayHaveWritten && $0.value == claimed }
        // A write that was still open, or was never answered, is known to have happened by the reads that saw it.
        let writes = setters + [origin].compactMap(\.self)
        let proofs = writes.filter { !$0.isAcknowledged || $0.ended >= call.began }.compactMap { write in
            before.first { $0.isRead && $0.isAcknowledged && $0.found == write.value && $0.ended >= write.began }
        }
        var witnesses = writes + proofs
        let values = Set(setters.compactMap(\.value)).sorted()
        let held = values.prefix(3).joined(separator: " or ")
        let wasThere =
            claimed == register.initial
            || origin.map { $0.isAcknowledged && $0.ended < call.began } == true
            || proofs.contains { $0.found == claimed }
        let reason: Sentence
        if call.outcome == .mismatch {
            reason = "although the key had exactly that value"
        } else if let rival = setters.first(where: { $0.isRival(of: call) })?.value {
            reason = "although \(rival) replaces it at the same time"
        } else if wasThere, !setters.isEmpty {
            reason = claimed == nil ? "although the value \(held) had been written" : "although \(held) had replaced it"
        } else if wasThere, let read = before.last(where: { $0.found.map(register.unconfirmed.contains) == true }) {
            // No call has written that value, since it is from before the story.
            reason =
                "although \(node: read.node) had already answered with \(history.name(of: read.found, at: call.key))"
            witnesses = [read]
        } else if origin != nil || claimed.map(register.unconfirmed.contains) == true {
            reason =
                "although the key held \(setters.isEmpty ? history.name(of: register.initial, at: call.key) : held)"
        } else if let refused = before.last(where: { claimed != nil && $0.value == claimed }) {
            (reason, witnesses) = (
                "although the attempt to write \(history.name(of: claimed, at: call.key)) had failed "
                    + "(\(node: refused.node): \(refused.answer.sentence))", [refused]
            )
        } else if claimed == nil, let initial = register.initial {
            (reason, witnesses) = ("although \(initial) was written before the story's first step", [])
        } else {
            (reason, witnesses) = ("which no client had written", [])
        }
        let text: Sentence =
            "\(node: call.node) \(deed(of: call, with: history.name(of: claimed, at: call.key))), \(reason)"
        let subjects = [claimed].compactMap(\.self) + values
        return Breach(of: name, .safety, text, witnesses: witnesses + [call], values: subjects)
    }

    private func deed(of call: Call, with claimed: String) -> String {
        guard let value = call.value else {
            return "answers a read with \(claimed == call.found ? "the value " : "")\(claimed)"
        }
        return call.outcome == .mismatch
            ? "rejects a compare-and-set that expects \(claimed)" : "lets \(value) replace \(claimed)"
    }
}

extension Call {
    /// Returns whether both calls change the same value, and their times do not show which came first.
    fileprivate func isRival(of other: Call) -> Bool {
        isAcknowledged && ended >= other.began && operation.expected != nil
            && operation.expected == other.operation.expected
    }
}
