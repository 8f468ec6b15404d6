/// A log that clients follow as server-sent events: what happens in the cluster, or the messages between its nodes.
package protocol FollowedLog: AnyObject {
    /// The cursor of the newest entry.
    var lastCursor: Int { get }

    /// Returns the entries after a cursor as server-sent events.
    ///
    /// - Returns: as many entries as are sent at a time, and the cursor of the last one.
    func portion(after cursor: Int) -> (text: [UInt8], last: Int)

    /// A client begins to read. The log calls `start` once it has everything that happened before.
    ///
    /// - Parameter rate: how many entries a second the client can use; the log may sum up the others.
    func readerJoined(rate: Int, _ start: @escaping () -> Void)

    /// A client for which ``readerJoined(rate:_:)`` was called has gone.
    func readerLeft(rate: Int)
}
