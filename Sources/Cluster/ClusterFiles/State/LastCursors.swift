import Posix

/// The ids of the last event and the last message of a directory's earlier daemon.
///
/// The next daemon continues from them. If it began at 1, it would take the id with which a client resumes for one of its
/// own, and skip what that client has missed. `down` leaves no file, so they are an extended attribute of the directory.
package struct LastCursors {
    private static let attribute = "user.supervisor.cursors"
    /// JavaScript counts exactly up to 2⁵³. Half of that leaves room to go on.
    private static let range = 0..<(1 << 52)

    package let event: Int
    package let message: Int

    package init(event: Int, message: Int) {
        self.event = event
        self.message = message
    }

    /// Reads the ids; they are 0 if the directory has none.
    package init(in layout: Layout) {
        let text = (try? File.open(layout.directory, .folder))?.attribute(Self.attribute) ?? ""
        let numbers = text.split(separator: " ").compactMap { Int($0) }.filter(Self.range.contains)
        (event, message) = numbers.count == 2 ? (numbers[0], numbers[1]) : (0, 0)
    }

    /// Does nothing on a file system without extended attributes.
    package func save(in layout: Layout) throws(SystemCallError) {
        let directory = try File.open(layout.directory, .folder)
        if directory.supportsAttributes { try directory.setAttribute(Self.attribute, to: "\(event) \(message)") }
    }
}
