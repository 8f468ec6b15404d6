import WireModel

/// Reads the input as a question to a name server, and answers it.
@_cdecl("LLVMFuzzerTestOneInput")
func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let input = UnsafeRawBufferPointer(start: start, count: count)
    guard let query = NameQuery(input) else { return 0 }
    require(query.reversedAddress == nil || query.labels.last == "arpa", "\(query.labels) is taken for an address")
    for answer in [query.answer(addresses: [0x7F4D_0001]), query.answer(name: "node-1")] {
        require(answer.count <= 512, "an answer of \(answer.count) bytes does not fit into every resolver")
        require(answer.starts(with: input.prefix(2)), "the answer has another id")
        require(answer.withUnsafeBytes(NameQuery.init) == nil, "an answer would be answered")
        var asked = answer
        asked[2] = 0
        require(asked.withUnsafeBytes(NameQuery.init)?.labels == query.labels, "the answer is about another name")
    }
    return 0
}
