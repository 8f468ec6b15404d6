import Foundation
import PageFiles
import TestSupport
import Testing

@Suite struct PageFileTests {
    private static let folder = URL(filePath: repositoryPath("Sources/Cluster/Page/CPage/files"))

    @Test func everyFileIsCompiledInWhole() throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path())
        #expect(PageFile.all.map(\.name).sorted() == names.sorted(), "page.c has the list")
        for file in PageFile.all {
            #expect(try file.text == String(contentsOf: Self.folder.appending(path: file.name), encoding: .utf8))
        }
    }

    @Test func thePageNamesEveryOtherFile() throws {
        let page = try #require(PageFile.all.first)
        #expect(page.name == "mesh.html")
        for file in PageFile.all.dropFirst() { #expect(page.text.contains("\"\(file.name)\""), "\(file.name)") }
    }

    @Test func itTakesLessThan200KB() {
        #expect(PageFile.all.reduce(0) { $0 + $1.text.utf8.count } < 200_000)
    }

    @Test func browsersLearnTheTypeOfAFile() {
        #expect(PageFile.named("mesh.html")?.contentType == "text/html; charset=utf-8")
        #expect(PageFile.named("mesh.css")?.contentType == "text/css; charset=utf-8")
        #expect(PageFile.named("main.js")?.contentType == "text/javascript; charset=utf-8")
        #expect(PageFile.named("../page.c") == nil)
    }
}
