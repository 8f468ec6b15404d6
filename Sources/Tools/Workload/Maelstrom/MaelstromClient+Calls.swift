import HuntModel
import MaelstromLines
import MaelstromModel

extension MaelstromClient {
    /// Holds a conversation to its end.
    ///
    /// - Parameter done: also gets the mistake, if a reply has broken the protocol.
    func hold(_ conversation: Conversation, timeout: Duration, done: @escaping (NodeAnswer, Mistake?) -> Void) {
        ask(conversation.next, within: timeout) { [weak self] answer in
            var conversation = conversation
            do throws(Mistake) {
                switch answer {
                case .reply(let body):
                    guard let result = try conversation.replied(body) else {
                        return self?.hold(conversation, timeout: timeout, done: done) ?? ()
                    }
                    done(result, nil)
                case .mistaken(let mistake): throw mistake
                case .unreachable(let reason): done(conversation.failed(reason, mayHaveArrived: false), nil)
                case .unanswered(let reason): done(conversation.failed(reason, mayHaveArrived: true), nil)
                }
            } catch {
                done(conversation.failed("it \(error.problem)", mayHaveArrived: true), error)
            }
        }
    }
}
