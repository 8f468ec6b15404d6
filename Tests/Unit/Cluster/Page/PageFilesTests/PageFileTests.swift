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

    @Test func everyFileBelongsToAPage() throws {
        let used = try SavedPage.allCases.flatMap(files).map(\.name)
        #expect(Set(used) == Set(PageFile.all.map(\.name)))
    }

    /// The limit is far above the size of any page. It catches an accident, such as an embedded picture or library.
    @Test(arguments: SavedPage.allCases) func aPageStaysSmall(page: SavedPage) throws {
        #expect(try files(of: page).reduce(0) { $0 + $1.text.utf8.count } < 500_000)
    }

    @Test func aPageGivesBackItsRunUnlessItIsCutShort() throws {
        let page = SavedPage.spread.html(of: Array(#"["</script>"]"#.utf8))
        let escaped = Array(#"["\u003C/script>"]"#.utf8)
        #expect(SavedPage.run(in: page) == escaped)
        let end = try #require(page.firstRange(of: escaped)).upperBound
        #expect(SavedPage.run(in: Array(page[..<(end - 1)])) == nil)
        #expect(SavedPage.run(in: escaped) == nil)
    }

    @Test func browsersLearnTheTypeOfAFile() {
        #expect(PageFile.named("mesh.html")?.contentType == "text/html; charset=utf-8")
        #expect(PageFile.named("mesh.css")?.contentType == "text/css; charset=utf-8")
        #expect(PageFile.named("main.js")?.contentType == "text/javascript; charset=utf-8")
        #expect(PageFile.named("../page.c") == nil)
    }

    /// Returns the page's own file, and those that it names.
    private func files(of page: SavedPage) throws -> [PageFile] {
        let markup = try #require(PageFile.named(page.rawValue))
        return [markup] + PageFile.all.filter { markup.text.contains("\"\($0.name)\"") }
    }
}
