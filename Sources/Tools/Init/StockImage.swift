import ClusterConfig

/// A well-known server, and how it runs without its image. A draft only suggests this, beside a gap.
struct StockImage {
    let port: Int
    /// Empty if the server needs more than one command.
    var command: [String] = []
    var advice: String?
    /// The image's working directory, if the server stores its data there.
    var workingDirectory: String?

    private static let clients: Set<Substring> = [
        "redis-cli", "redis-benchmark", "valkey-cli", "valkey-benchmark", "psql", "pg_dump", "pg_restore", "mysql",
        "mysqldump", "mariadb", "mongo", "mongosh", "mongoimport", "mongorestore", "rabbitmqctl",
    ]
    private static let all: [String: StockImage] = [
        "redis": redis("redis-server"),
        "redismod": redis("redis-server"),
        "redis-stack": redis("redis-server"),
        "valkey": redis("valkey-server"),
        "memcached": StockImage(port: 11211, command: ["memcached"], advice: "if you run it as root, add `-u nobody`"),
        "nats": StockImage(port: 4222, command: ["nats-server"]),
        "mongo": StockImage(port: 27017, advice: "mongod needs `--dbpath . --bind_ip_all`"),
        "postgres": postgreSQL,
        "postgresql": postgreSQL,
        "postgis": postgreSQL,
        "mysql": mySQL,
        "mariadb": mySQL,
        "rabbitmq": StockImage(port: 5672, advice: "to log in as guest from other nodes, set `loopback_users = none`"),
        "nginx": StockImage(port: 80, advice: "\(Draft.guide) has a command for nginx"),
    ]
    private static let postgreSQL = StockImage(port: 5432, advice: "\(Draft.guide) has a script for PostgreSQL")
    private static let mySQL = StockImage(port: 3306, advice: "create the database and its user yourself")

    /// - Parameter image: such as `library/redis:7`.
    static func named(_ image: String) -> StockImage? {
        all[String(image.split(separator: "/").last?.prefix { $0 != ":" && $0 != "@" } ?? "")]
    }

    /// Returns whether a command, or its shell script, begins with a client that comes with a server's image.
    static func isClient(_ command: [String]) -> Bool {
        let words = command.dropFirst(ShellScript.index(in: command) ?? 0).first?.split(whereSeparator: \.isWhitespace)
        return clients.contains(words?.first?.split(separator: "/").last ?? "")
    }

    /// Returns the whole command for a service's `command`, which may consist of options only.
    func command(with own: [String]) -> [String] {
        guard let program = command.first else { return own }
        if own.first?.hasPrefix("-") != false { return command + own }
        // Redis takes its configuration file only as the first argument.
        return own[0] == program && !own.contains(where: command.dropFirst().prefix(1).contains)
            ? own + command.dropFirst() : own
    }

    /// The image accepts clients from other hosts, which an installed Redis refuses by default.
    private static func redis(_ program: String) -> StockImage {
        StockImage(
            port: 6379,
            command: [program, "--protected-mode", "no"],
            advice: "other nodes reach it only with `--protected-mode no`",
            workingDirectory: "/data"
        )
    }
}
