import Posix

func write(_ text: String, to path: String, mode: UInt32 = 0o644) throws {
    try File.replace(path, with: Array(text.utf8), mode: mode)
}

func text(of path: String) throws -> String {
    String(decoding: try File.read(path, limitInBytes: 1 << 20), as: UTF8.self)
}
