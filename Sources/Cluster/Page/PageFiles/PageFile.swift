import CPage

/// A file of the pages that a browser shows, compiled into the program from `Sources/Cluster/Page/CPage/files`.
package struct PageFile {
    /// Such as `graph.js`.
    package let name: String
    private let start: UnsafePointer<UInt8>

    package var text: String { String(cString: start) }

    package var contentType: String {
        let kind = name.hasSuffix(".html") ? "html" : name.hasSuffix(".css") ? "css" : "javascript"
        return "text/\(kind); charset=utf-8"
    }

    /// Returns the file with this name, or nil if there is none.
    package static func named(_ name: String) -> PageFile? {
        all.first { $0.name == name }
    }

    /// All files. Each ``SavedPage`` is one of them, and names the others that it needs.
    package static var all: [PageFile] {
        var files: [PageFile] = []
        while let file = page_file(UInt(files.count))?.pointee {
            files.append(PageFile(name: String(cString: file.name), start: file.text))
        }
        return files
    }
}
