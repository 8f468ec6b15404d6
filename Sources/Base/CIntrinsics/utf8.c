// Checking each byte against its predecessors needs no state, so a whole vector is checked at once (Keiser and Lemire,
// "Validating UTF-8 In Less Than One Instruction Per Byte", 2021).

#include "utf8.h"

#include <stdint.h>
#include <string.h>

typedef uint8_t block __attribute__((vector_size(UTF8_BLOCK_BYTES), aligned(1), may_alias));
typedef int8_t mask __attribute__((vector_size(UTF8_BLOCK_BYTES)));

static inline __attribute__((always_inline)) bool fits(const uint8_t *bytes, size_t count) {
    const mask none = {0};
    const size_t last = count - sizeof(block);
    mask errors = none;
    for (size_t offset = 0; offset < count; offset += sizeof(block)) {
        // The last block overlaps the one before.
        const uint8_t *at = bytes + (offset < last ? offset : last);
        block byte = *(const block *)at, before = *(const block *)(at - 1);
        mask is_third_or_fourth = (*(const block *)(at - 2) >= 0xE0) | (*(const block *)(at - 3) >= 0xF0);
        mask is_misplaced = ((before >= 0xC0) | is_third_or_fourth) ^ ((byte & 0xC0) == 0x80);
        mask is_no_lead = ((byte & 0xFE) == 0xC0) | (byte > 0xF4);
        mask is_overlong = ((before == 0xE0) & (byte < 0xA0)) | ((before == 0xF0) & (byte < 0x90));
        mask is_surrogate = (before == 0xED) & (byte >= 0xA0);
        mask is_too_high = (before == 0xF4) & (byte >= 0x90);
        errors |= is_misplaced | is_no_lead | is_overlong | is_surrogate | is_too_high;
    }
    return memcmp(&errors, &none, sizeof none) == 0;
}

#ifdef __x86_64__
__attribute__((target("avx2"))) static bool fits_avx2(const uint8_t *bytes, size_t count) {
    return fits(bytes, count);
}
#endif

bool utf8_fits_predecessors(const void *bytes, size_t count) {
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx2")) return fits_avx2(bytes, count);
#endif
    return fits(bytes, count);
}
