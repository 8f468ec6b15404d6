import CIntrinsics

/// Tells the processor to fetch the memory at this address into its cache. The program does not wait for it, so the
/// processor can fetch several addresses at the same time.
@inline(__always)
package func prefetch(_ address: UnsafeRawPointer) {
    CIntrinsics.prefetch(address)
}
