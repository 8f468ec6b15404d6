import Basics
import Hashing

/// Decides which values are secrets. docs/reference/security.md states this rule.
///
/// A value is a secret if its name says so, or if it is long and does not look like an ordinary setting.
package enum SecretRule {
    /// Masking a shorter value would destroy the text around it, and would hardly hide the value.
    static let minLength = 4
    /// The length from which a value can be a secret whatever its name.
    private static let minLengthWithoutName = 8
    /// The limits of an ordinary word, such as `development`, and of an ordinary number, such as a port.
    private static let maxLetters = 12
    private static let maxDigits = 5
    private static let partsOfNames = ["PASS", "SECRET", "TOKEN", "CREDENTIAL", "COOKIE", "AUTHORIZATION"]
    /// These count only at the end of a word, so that `KEYSPACE` and `AUTHOR` are not secrets.
    private static let endsOfNames = ["KEY", "AUTH", "PWD", "PW"]
    private static let schemes = ["bearer", "basic", "token"]

    /// Whether the name of a variable, a header or an option says that its value is a secret.
    package static func isSecretName(_ name: String) -> Bool {
        name.uppercased().split { !$0.isLetter }.contains { word in
            partsOfNames.contains(where: word.has) || endsOfNames.contains { word.hasSuffix($0) }
        }
    }

    /// Returns the secrets in a value: the value itself, and the parts that a program may show alone.
    static func secrets(in value: String, named name: String) -> [String] {
        if let (password, rest) = password(inURL: value) {
            return secrets(inPart: password) + secrets(inPart: percentDecoded(password)) + secrets(in: rest, named: "")
        }
        let words = value.split(separator: " ")
        if words.count == 2, schemes.contains(words[0].lowercased()) {
            let login = Base64.decode(String(words[1])).flatMap { String(validating: $0, as: UTF8.self) } ?? ""
            return secrets(inPart: String(words[1])) + secrets(inPart: String(login[...].cut(at: ":")?.after ?? ""))
        }
        // A query, a cookie or a connection string has names of its own.
        let pairs = value.split { "?&; ".contains($0) }.compactMap { $0.cut(at: "=") }
        let inner = pairs.filter { isSecret(String($0.after), named: String($0.before)) }.map { String($0.after) }
        guard isSecret(value, named: name) else { return inner }
        // A log has each line of a key by itself, and may have a key without its scheme or the rest of its URL.
        let parts = value.split(whereSeparator: \.isNewline) + value.split { $0.isWhitespace || "/@".contains($0) }
        return [value] + inner + parts.map(String.init).filter { isSecret($0, named: "") }
    }

    private static func secrets(inPart part: String) -> [String] { part.count < minLength ? [] : [part] }

    private static func isSecret(_ value: String, named name: String) -> Bool {
        let isSmallNumber = value.count <= maxDigits && value.allSatisfy(\.isNumber)
        let isSwitch = ["true", "false"].contains(value.lowercased())
        if value.count < minLength || isSmallNumber || isSwitch || isPath(value) { return false }
        return isSecretName(name) || value.count >= minLengthWithoutName && !isOrdinary(value)
    }

    /// A key in base64 may begin with a slash, too. It differs from a path by its other characters, or by its capitals.
    private static func isPath(_ value: String) -> Bool {
        guard ["/", "./", "../", "~/"].contains(where: { value.hasPrefix($0) }) else { return false }
        let mayBeBase64 = value.allSatisfy { $0.isLetter || $0.isNumber || "/+=".contains($0) }
        return !mayBeBase64 || value.count(where: \.isUppercase) * 5 < value.count
    }

    /// Whether a value consists of words and small numbers, as `eu-west-1`, `db1:5432` and `application/json` do.
    static func isOrdinary(_ value: String) -> Bool {
        value.split { " /:.,;-_=@[]".contains($0) }.allSatisfy { part in
            let letters = part.drop(while: \.isNumber).prefix { $0.isASCII && $0.isLetter }
            let digits = part[..<letters.startIndex] + part[letters.endIndex...]
            let isWord = letters.dropFirst().allSatisfy(\.isLowercase) || letters.allSatisfy(\.isUppercase)
            return isWord && letters.count <= maxLetters && digits.count <= maxDigits && digits.allSatisfy(\.isNumber)
        }
    }

    /// Splits `scheme://user:password@host` into the password and the URL without it.
    private static func password(inURL value: String) -> (password: String, rest: String)? {
        guard let (scheme, rest) = value[...].cut(at: "://"), let (user, behind) = rest.cut(at: ":"),
            !user.contains("/"), behind.drop(while: \.isNumber).first != "/",
            let end = behind.prefix(while: { !$0.isWhitespace }).lastIndex(of: "@")
        else { return nil }
        // In a list of URLs, the password ends before the next URL.
        let first = behind.cut(at: "://")?.before.lastIndex(of: "@") ?? end
        return (String(behind[..<first]), "\(scheme):/\(user)\(behind[first...])")
    }

    private static func percentDecoded(_ text: String) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            if byte == UInt8(ascii: "%"), rest.count >= 2, let decoded = UInt8(digits, radix: 16) {
                bytes.append(decoded)
                rest.removeFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
