import CExamples

/// A cluster to start from, compiled into the program from a folder of `Examples`.
///
/// Its `cluster.yaml` begins with comments that describe it: a line that says what it is, then some with a label, such as
/// `# Try: redis-cli -p 4001 ping`.
struct Example: Sendable {
    /// The name of its folder.
    let name: String
    /// The positions of its files in the table of embedded files. The files are read on demand, to keep start-up fast.
    private var indices: Range<UInt>

    /// By path in the cluster's directory; `cluster.yaml` is the first.
    var files: [(path: String, contents: [UInt8])] {
        indices.compactMap { example_file($0)?.pointee }.map { file in
            (String(String(cString: file.path).dropFirst(name.count + 1)), Array(String(cString: file.text).utf8))
        }
    }

    /// What it is, in one line.
    var summary: String { comments.first ?? "" }

    /// The Debian packages that it needs, separated by blanks.
    var packages: String { comment("Debian packages") ?? "" }

    /// The command that installs what it needs without Debian's packages; nil if there is none.
    var otherInstallation: String? { comment("Or") ?? comment("Install") }

    /// The command that builds its program; nil if there is nothing to build.
    var build: String? { comment("Build") }

    /// A command that reads or writes something once the cluster is running.
    var trial: String { comment("Try") ?? "" }

    /// The comments at the beginning of `cluster.yaml`, without `#`.
    private var comments: [String] {
        String(decoding: files.first?.contents ?? [], as: UTF8.self).split(separator: "\n").prefix { $0.hasPrefix("#") }
            .map { String($0.drop { $0 == "#" || $0 == " " }) }
    }

    private func comment(_ label: String) -> String? {
        let line = comments.first { $0.hasPrefix(label + ":") }
        return line.map { String($0.dropFirst(label.count + 1).drop { $0 == " " }) }
    }

    /// Returns the example with this name, or the only one whose name begins so: `node` is `node-js`.
    static func named(_ name: String) -> Example? {
        if let example = all.first(where: { $0.name == name }) { return example }
        // `b` meant `backup` before there was `bittorrent`, and scripts may rely on it.
        if name == "b" { return named("backup") }
        let matches = all.filter { !name.isEmpty && $0.name.hasPrefix(name) }
        return matches.count == 1 ? matches[0] : nil
    }

    /// All examples, in the order in which they are shown.
    static let all: [Example] = {
        var examples: [Example] = []
        var index: UInt = 0
        while let file = example_file(index)?.pointee {
            let name = String(String(cString: file.path).prefix { $0 != "/" })
            let first = examples.last?.name == name ? examples.removeLast().indices.lowerBound : index
            examples.append(Example(name: name, indices: first..<index + 1))
            index += 1
        }
        return examples
    }()
}
