import Basics
import HTTP1
import Transport
import WebSocket

/// Lets a command act as a naive peer of nodes that have a token.
///
/// The token makes only a client. So the command proves the mesh's secret, both when it dials and when it is dialled.
package final class MeshGuest {
    package enum Admission {
        /// The connection can be upgraded. The member is nil for a program that has not offered a proof.
        case admitted(MeshSecret.Member?)
        /// The request has been answered with a challenge.
        case challenged
    }

    private var verifier: ProofVerifier?

    /// Has the transport prove the secret whenever it dials.
    ///
    /// - Parameter secret: nil for a mesh that needs no proof.
    package init(secret: [UInt8]?, on transport: Transport) {
        transport.secret = secret.map { MeshSecret($0, nodeName: MeshSecret.guestName) }
        verifier = transport.secret.map(ProofVerifier.init)
    }

    /// Checks the proof in a node's opening request.
    ///
    /// - Parameter address: the address that the command has announced. A proof that names another address is rejected,
    ///   because an attacker could have forwarded it.
    package func admit(_ request: HTTPRequestHead, on connection: Connection, at address: String, now: Instant)
        -> Admission
    {
        guard verifier != nil, request.offersProof, let authorization = request.fields["Authorization"] else {
            return .admitted(nil)
        }
        if let member = verifier?.accept(authorization, now: now),
            (try? WebSocketURL("ws://\(member.host)"))?.place == (try? WebSocketURL(address))?.place
        {
            return .admitted(member)
        }
        var random = SystemRandomNumberGenerator()
        let challenge = verifier?.challenge(now: now, using: &random) ?? ""
        connection.respond(
            HTTPResponse(status: 401, fields: HTTPFields([("WWW-Authenticate", challenge)]), body: [], keepsAlive: true)
        )
        return .challenged
    }
}
