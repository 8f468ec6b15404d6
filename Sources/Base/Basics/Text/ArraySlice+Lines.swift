/// Searches bytes for line feeds. This target is optimised in every build; in an unoptimised caller, the same generic
/// methods would allocate memory for each byte.
extension ArraySlice<UInt8> {
    package var indexOfLineFeed: Int? { firstIndex(of: UInt8(ascii: "\n")) }

    package var nonEmptyLines: [ArraySlice<UInt8>] { split(separator: UInt8(ascii: "\n")) }
}
