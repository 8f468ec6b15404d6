/// Searches bytes for line feeds. These wrappers are here because the quick build optimises this target. Called from an
/// unoptimised target, `firstIndex` and `split` allocate memory for each byte.
extension ArraySlice<UInt8> {
    package var indexOfLineFeed: Int? { firstIndex(of: UInt8(ascii: "\n")) }

    package var nonEmptyLines: [ArraySlice<UInt8>] { split(separator: UInt8(ascii: "\n")) }
}
