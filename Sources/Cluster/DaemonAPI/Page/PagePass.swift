import ClusterFiles
import Glibc
import Hashing
import Posix

/// Lets an open page go on with the next cluster of its directory, which has another key.
///
/// Between two daemons anybody may take the port, so a waiting page must not send what the next daemon accepts. The
/// page keeps the pass in memory, and sends only random challenges. Once a daemon has answered one with its proof, the
/// page enters with a ticket that is valid as long as that daemon's key. pass.js is the other side.
struct PagePass {
    private let text: String
    private let signer: HMAC
    /// Tells clusters apart without revealing their keys.
    private let cluster: Digest256

    /// The pass depends on the port: whoever has taken it gains nothing by relaying challenges to the daemon's new one.
    init(secret: [UInt8], directory: String, address: PageRecord) {
        text = HMAC(key: secret).code(for: Array("\(address.port) \(directory)".utf8)).description
        signer = HMAC(key: Array(text.utf8))
        cluster = SHA256.hash(Array(address.key.utf8))
    }

    /// The answer to a page that has a session.
    var grant: String { "\(cluster) \(text)" }

    /// The substitute for the key.
    var ticket: String { signer.code(for: Array("ticket \(cluster)".utf8)).description }

    func proof(for challenge: [UInt8]) -> String {
        "\(cluster) \(signer.code(for: "proof \(cluster) ".utf8 + challenge))"
    }
}

/// The secret behind all passes of a user. It lies outside the clusters' directories, which `down` leaves clean.
enum PageSecret {
    private static let name = "supervisor-page.secret"
    private static let lengthInBytes = 32

    /// Returns nil if no page has needed the secret yet, or if the file is incomplete.
    static func read() throws(SystemCallError) -> [UInt8]? {
        guard let folder = PrivateFolder.all.first(where: PrivateFolder.isPrivate),
            try FileInfo.ifExists(at: "\(folder)/\(name)") != nil
        else { return nil }
        let secret = try File.read("\(folder)/\(name)", limitInBytes: 2 * lengthInBytes)
        return secret.count == lengthInBytes ? secret : nil
    }

    /// Does nothing if the user has no private folder.
    static func createIfMissing() throws(SystemCallError) {
        guard let folder = PrivateFolder.all.first(where: PrivateFolder.prepare) else { return }
        let secret = (0..<lengthInBytes).map { _ in UInt8.random(in: .min ... .max) }
        do throws(SystemCallError) {
            try File.create("\(folder)/\(name)", with: secret, mode: 0o600)
        } catch let error where error.code == EEXIST {
            // Other pages depend on the existing secret, unless a crash has left it incomplete.
            if try read() == nil { try File.replace("\(folder)/\(name)", with: secret, mode: 0o600) }
        }
    }
}
