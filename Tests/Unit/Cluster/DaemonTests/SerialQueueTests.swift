import Testing

@testable import Daemon

@Suite final class SerialQueueTests {
    private var steps: [String] = []
    private lazy var queue: SerialQueue<Int> = SerialQueue(
        handle: { [unowned self] number in
            steps.append("begin \(number)")
            if number == 1 { queue.post(2) }
            queue.requestSettling()
            steps.append("end \(number)")
        },
        settle: { [unowned self] in steps.append("settle") }
    )

    @Test func aHandlerEndsBeforeTheEventsThatItHasCaused() {
        queue.post(1)
        #expect(steps == ["begin 1", "end 1", "begin 2", "end 2", "settle"])
    }
}
