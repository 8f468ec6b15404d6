/// The calls of one key, and what the key held before them.
struct Register {
    let calls: [Call]
    let initial: String?
    /// Values from before the calls that may still arrive.
    let unconfirmed: [String]
}

/// Searches for a linearization: an order of a register's calls that explains every answer, and in which no call comes
/// before one that had ended when it began.
///
/// The search walks through time, and keeps every state that the register can be in. It puts off each choice until a call
/// ends (Lowe, "Testing for linearizability", 2017). In this example the register begins with v0:
///
///     time 0 to 9   write v1        the register holds v0 or v1
///     time 1 to 2   read gets v1    the write has taken effect, so the register holds v1
///     time 3 to 4   read gets v0    the register no longer holds v0, so the search reports this read
///
/// The problem is NP-complete. Three rules keep the states of usual histories few:
/// 1. A call that changes nothing happens as soon as the value suits it.
/// 2. A write that nobody sees needs no place of its own: it may have happened just before any other write.
/// 3. Of two states that agree otherwise, the one with more choices left is enough.
struct LinearizationSearch {
    enum Result {
        case linearizable
        /// No order explains this call. Until its end, the register has held the value of one of the setters, or its
        /// initial value.
        case violated(Call, setters: [Call])
        case gaveUp
    }

    /// One bit for each call that is open.
    private typealias Slots = UInt128

    /// What a call does. Values are numbered: 0 is the empty one, and 1 stands for all that no call looks for.
    private enum Effect: Hashable {
        case see(Int)
        case seeOther(than: Int)
        case write(Int)
        case change(from: Int, to: Int)
    }

    private struct State {
        struct Key: Hashable {
            var value: Int
            /// The open calls that have happened.
            var done: Slots = 0
        }

        var key: Key
        /// The open writes that may have happened unseen, by rule 2.
        var hidden: Slots = 0
        /// The unanswered writes that have happened, as sorted places in `unanswered`.
        var spent: [Int] = []
        /// The call that has written the value.
        var setter: Int?

        /// Whether this state has all the choices of another one with the same key.
        func covers(_ other: State) -> Bool {
            var rest = other.spent[...]
            return other.hidden & ~hidden == 0
                && spent.allSatisfy { place in
                    rest = rest.drop { $0 < place }
                    return rest.popFirst() == place
                }
        }
    }

    /// A set of states without those that rule 3 makes needless.
    private struct States {
        private var byKey: [State.Key: [State]] = [:]

        var all: [State] { Array(byKey.values.joined()) }

        /// Returns false if the state adds nothing.
        @discardableResult
        mutating func insert(_ state: State) -> Bool {
            if byKey[state.key]?.contains(where: { $0.covers(state) }) == true { return false }
            byKey[state.key, default: []].removeAll(where: state.covers)
            byKey[state.key, default: []].append(state)
            return true
        }
    }

    private var states: [State]
    /// The calls that have begun and will be answered.
    private var open: [(slot: Slots, effect: Effect, call: Int)] = []
    /// The unanswered writes, grouped by effect. The search treats the writes of one group as interchangeable.
    private var unanswered: [(effect: Effect, calls: [Int?])] = []
    private var budget: Int

    static func run(on register: Register, maxStates: Int) -> Result {
        let calls = register.calls
        let sought = calls.compactMap { $0.isRead ? $0.found : $0.operation.expected }
        let numbers = Dictionary(zip(sought, 2...)) { first, _ in first }
        let number = { (value: String?) in value.map { $0.isEmpty ? 0 : numbers[$0] ?? 1 } ?? 0 }
        let effects = calls.map { effect(of: $0, number) }
        var search = LinearizationSearch(
            states: [State(key: .init(value: number(register.initial)))],
            budget: maxStates
        )
        for value in register.unconfirmed { search.beginUnanswered(.write(number(value)), call: nil) }
        // Calls that touch in one instant overlap, so beginnings come first.
        let events =
            calls.indices.map { (time: calls[$0].began, isEnd: 0, call: $0) }
            + calls.indices.filter { calls[$0].outcome != .unknown }.map { (calls[$0].ended, 1, $0) }
        for (_, isEnd, call) in events.sorted(by: <) {
            guard let effect = effects[call] else { continue }
            if calls[call].outcome == .unknown {
                search.beginUnanswered(effect, call: call)
            } else if isEnd == 0 {
                guard search.begin(effect, call: call) else { return .gaveUp }
            } else {
                let before = search.states
                guard search.end(call) else { return .gaveUp }
                guard search.states.isEmpty else { continue }
                return .violated(calls[call], setters: Set(before.compactMap(\.setter)).sorted().map { calls[$0] })
            }
        }
        return .linearizable
    }

    /// Returns nil for a call that neither changes the register nor says anything about it.
    private static func effect(of call: Call, _ number: (String?) -> Int) -> Effect? {
        switch (call.operation, call.outcome) {
        case (.read, .acknowledged): .see(number(call.found))
        case (.read, _), (_, .refused), (.write, .mismatch): nil
        case (.write(let value), _): .write(number(value))
        case (.transaction, _): preconditionFailure("only a history of lists has transactions")
        case (.cas(let from, _), .mismatch): .seeOther(than: number(from))
        case (.cas(let from, let to), _): .change(from: number(from), to: number(to))
        }
    }

    // MARK: Events

    private mutating func beginUnanswered(_ effect: Effect, call: Int?) {
        if let place = unanswered.firstIndex(where: { $0.effect == effect }) {
            unanswered[place].calls.append(call)
        } else {
            unanswered.append((effect, [call]))
        }
    }

    /// Returns false if too many calls are open.
    private mutating func begin(_ effect: Effect, call: Int) -> Bool {
        let free = ~open.reduce(0) { $0 | $1.slot }
        guard free != 0 else { return false }
        open.append((1 << free.trailingZeroBitCount, effect, call))
        states = states.map { state in
            var state = state
            state.key.done |= observers(of: state.key.value)
            return state
        }
        return true
    }

    /// Replaces the states with those that follow from them once the call has happened. Returns false at the bound.
    private mutating func end(_ call: Int) -> Bool {
        guard let place = open.firstIndex(where: { $0.call == call }) else {
            preconditionFailure("the call is not open")
        }
        let slot = open[place].slot
        var (results, visited) = (States(), States())
        // Breadth first, so that a state usually comes before those that it covers.
        var queue = states[...]
        while let state = queue.popFirst() {
            if (state.key.done | state.hidden) & slot != 0 {
                var result = state
                (result.key.done, result.hidden) = (state.key.done & ~slot, state.hidden & ~slot)
                results.insert(result)
            }
            guard state.key.done & slot == 0 else { continue }
            let next = successors(of: state, ending: slot)
            budget -= next.count
            guard budget >= 0 else { return false }
            queue += next.filter { visited.insert($0) }
        }
        open.remove(at: place)
        states = results.all
        return true
    }

    // MARK: Steps

    /// Returns the open calls that can happen at this value without changing it.
    private func observers(of value: Int) -> Slots {
        open.reduce(0) { slots, call in
            switch call.effect {
            case .see(value): slots | call.slot
            case .seeOther(let other) where other != value: slots | call.slot
            default: slots
            }
        }
    }

    /// Returns the states after one more change of the value. By rule 2, a write is left out unless it is the call that
    /// ends, or somebody sees its value.
    private func successors(of state: State, ending slot: Slots) -> [State] {
        steps(from: state, allowingWrites: true).flatMap { next, isSeen in
            isSeen || next.key.done & slot != 0 ? [next] : steps(from: next, allowingWrites: false).map(\.state)
        }
    }

    private func steps(from state: State, allowingWrites: Bool) -> [(state: State, isSeen: Bool)] {
        func step(_ effect: Effect, call: Int?, _ record: (inout State) -> Void) -> (State, Bool)? {
            var (next, isSeen) = (state, false)
            switch effect {
            case .write(let value) where allowingWrites:
                next.key.value = value
                for other in open { if case .write = other.effect { next.hidden |= other.slot } }
            case .change(state.key.value, let value): (next.key.value, isSeen) = (value, true)
            default: return nil
            }
            record(&next)
            let observers = observers(of: next.key.value) & ~next.key.done
            next.key.done |= observers
            next.hidden &= ~next.key.done
            next.setter = call
            return (next, isSeen || observers != 0)
        }
        let ofOpen = open.filter { state.key.done & $0.slot == 0 }.compactMap { slot, effect, call in
            step(effect, call: call) { $0.key.done |= slot }
        }
        let ofUnanswered = unanswered.enumerated().compactMap { place, writes -> (State, Bool)? in
            let used = state.spent.count { $0 == place }
            guard used < writes.calls.count else { return nil }
            return step(writes.effect, call: writes.calls[used]) {
                $0.spent.insert(place, at: $0.spent.firstIndex { $0 > place } ?? $0.spent.endIndex)
            }
        }
        return ofOpen + ofUnanswered
    }
}
