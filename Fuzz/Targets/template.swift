import Basics
import Supervision

@testable import ClusterConfig

/// Expands the input as a file of a node template.
@_cdecl("LLVMFuzzerTestOneInput")
func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let input = String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
    switch render(input) {
    case .failure(let error): checkError(error, in: Array(input.utf8))
    case .success(let output): checkOutput(output, of: input)
    }
    checkBraces(input)
    checkFolder(input)
    return 0
}

/// Values with characters that are special in a template or a `.env` file. They must not be expanded again.
private let values = {
    var plan = ClusterPlan()
    plan.worker.environment = ["A": "{{{{env.A}}", "B": "}}", "C": "a\nPORT=1", "EMPTY": "", "LIST": "{{list.odd}}"]
    plan.worker.ports = ["client"]
    var list = NodeList()
    list.each = "{{{{port}}\"\\\u{1}\n{{port.client}}"
    plan.lists = ["odd": list]
    var odd = plan.node(.first)
    odd.address = "\"\\\u{1}{{port}}"
    return plan.node(NodeName(2)).values(among: [odd, plan.node(NodeName(2))])
}()

private func render(_ text: String) -> Result<[UInt8], TemplateError> {
    do throws(TemplateError) {
        return .success(Array(try TemplateRenderer.render(text, values: values, file: "f").utf8))
    } catch {
        return .failure(error)
    }
}

private func checkError(_ error: TemplateError, in input: [UInt8]) {
    let lines = input.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    guard let number = error.line, let column = error.column else { fatalError("\(error) has no place") }
    require((1...lines.count).contains(number), "\(error) is outside the text")
    let line = Array(String(decoding: lines[number - 1], as: UTF8.self).unicodeScalars)
    require((1...line.count).contains(column), "\(error) is outside its line")
    let place = line[(column - 1)...]
    require(place.starts(with: ["{", "{"]), "\(error) does not point at a placeholder")
    require(!error.message.isEmpty && error.message.utf8.count < 4_096, "\(error.message.utf8.count) bytes of an error")
}

private func checkOutput(_ output: [UInt8], of input: String) {
    let lines = input.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    var joined: [UInt8] = []
    for (index, line) in lines.enumerated() {
        guard case .success(let part) = render(String(decoding: line, as: UTF8.self)) else {
            fatalError("line \(index + 1) alone cannot be rendered")
        }
        if index > 0 { joined.append(UInt8(ascii: "\n")) }
        joined += part
    }
    require(joined == output, "a line depends on others")
    if input.utf8.firstRange(of: "{{".utf8) == nil { require(output == Array(input.utf8), "text changes") }
}

/// Any text can be written in a template by doubling its pairs of braces.
private func checkBraces(_ input: String) {
    let bytes = Array(input.utf8)
    let brace = UInt8(ascii: "{")
    var doubled: [UInt8] = []
    var index = 0
    while index < bytes.count {
        if bytes[index] == brace, index + 1 < bytes.count, bytes[index + 1] == brace {
            doubled += "{{{{".utf8
            index += 2
        } else {
            doubled.append(bytes[index])
            index += 1
        }
    }
    require(render(String(decoding: doubled, as: UTF8.self)) == .success(bytes), "doubled braces are not themselves")
}

/// A folder is created completely or refused. A created folder gives the node its port.
private func checkFolder(_ input: String) {
    do throws(TemplateError) {
        let file = TemplateFile(path: ".env.template", contents: Array(input.utf8))
        let files = try NodeTemplate(files: [file]).render(values)
        require(files.map(\.path) == [".env"], "\(files.map(\.path)) are made")
        let settings = DotEnv(files[0].contents)
        // A zero byte at the start makes a text look like UTF-16.
        require(
            settings["PORT"] == "4002" || input.utf8.contains(0),
            "the node gets the port \(settings["PORT"] ?? "-")"
        )
    } catch {
        require(!error.message.isEmpty && error.line ?? 1 >= 1, "an error says nothing")
    }
}
