import Basics

extension CrashReason {
    /// Common mistakes, by the words that the runtimes have for them, in lower case.
    private static let remedies: [(signs: [String], advice: String)] = [
        (["cannot find module"], "Check the path of that file, including its extension"),
        (["no module named"], "Install the module with pip, for the Python that runs the node"),
        (["classnotfound", "noclassdeffound"], "Compile the class, or add its jar to the class path"),
        (
            ["address already in use"],
            "Make the program listen on the port in the environment variable PORT. "
                + "If it already does, check that it opens that port only once, "
                + "and that it sets the socket option SO_REUSEADDR"
        ),
        (
            ["econnrefused", "connection refused"],
            "A peer can be down at any time: handle the error, and connect again later"
        ),
        (["econnreset", "connection reset", "epipe", "broken pipe"], "A peer can leave at any time: handle the error"),
        (
            ["no such file", "nosuchfile"],
            "A relative path starts in the node's own folder, unless cluster.yaml sets `directory` for the node. "
                + "Put the file where the program looks for it, or let the program create it"
        ),
        (
            ["end of json input", "not valid json", "json at position", "jsondecodeerror"],
            "The program read a file or message that is empty or is not JSON. "
                + "If it was reading transactions.json, that file must not be empty: write [] for an empty list"
        ),
    ]

    /// What to do, as a sentence without a full stop; nil if nothing is known beyond the reason.
    package var advice: String? {
        if let missingPackage { return "Install it with: npm install \(missingPackage)" }
        let words = "\(line) \(cause ?? "")".lowercased()[...]
        return Self.remedies.first { $0.signs.contains(where: words.has) }?.advice
            ?? source.map { "Look at line \($0.number) of \($0.path)" }
    }

    /// The npm package of a missing module: `dotenv` for `dotenv/config`.
    private var missingPackage: String? {
        let found = line[...].cut(at: "Cannot find module '") ?? line[...].cut(at: "Cannot find package '")
        // Accept only a well-formed name, because the user will paste it into a shell.
        guard let name = found?.after.cut(at: "'")?.before, let first = name.first, first.isLetter || first == "@",
            name.allSatisfy({ $0.isLetter || $0.isNumber || "@/._-".contains($0) })
        else { return nil }
        return name.split(separator: "/").prefix(first == "@" ? 2 : 1).joined(separator: "/")
    }
}
