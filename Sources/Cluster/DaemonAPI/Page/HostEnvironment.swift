import Glibc
import Posix

/// Detects a container or a codespace between the daemon and the user's browser.
enum HostEnvironment {
    /// Whether Docker or Podman has left its mark in the root folder.
    static var isContainer: Bool { access("/.dockerenv", F_OK) == 0 || access("/run/.containerenv", F_OK) == 0 }

    /// Returns the origin from which GitHub forwards to a port; nil outside a codespace.
    static func codespaceOrigin(port: UInt16) -> String? {
        let variables = CurrentProcess.environment()
        guard let name = variables["CODESPACE_NAME"],
            let domain = variables["GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN"],
            !name.isEmpty, !domain.isEmpty
        else { return nil }
        return "https://\(name)-\(port).\(domain)".lowercased()
    }
}
