// Instructions of the processor that Swift has no names for: SHA-256, with its constants, and prefetching.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// The first 32 bits of the fractional parts of the cube roots of the first 64 primes (FIPS 180-4, section 4.2.2).
const uint32_t *_Nonnull sha256_round_constants(void);

/// Whether this processor has the instructions.
bool sha256_instructions_present(void);

/// Mixes the 64 bytes at `block`, which may be unaligned, into the eight words of `state` (FIPS 180-4, section 6.2.2).
/// Only for a processor that has the instructions.
void sha256_compress(uint32_t *_Nonnull state, const void *_Nonnull block);

/// Hashes `count` messages. Message i ends before block `ends[i]` of `blocks` and is padded already. Its eight words
/// are written to `states[8 * i]` and the following places. `has_instructions` is what `sha256_instructions_present`
/// has returned.
void sha256_hash_messages(
    const uint8_t *_Nonnull blocks, const uint32_t *_Nonnull ends, size_t count, uint32_t *_Nonnull states,
    bool has_instructions);

/// Tells the processor to fetch the memory at this address into its cache. The program does not wait for it.
static inline void prefetch(const void *_Nonnull address) { __builtin_prefetch(address); }
