#include "sha256.h"

#include <string.h>

static const uint32_t round_constants[64] __attribute__((aligned(16))) = {
    0x428A2F98, 0x71374491, 0xB5C0FBCF, 0xE9B5DBA5, 0x3956C25B, 0x59F111F1, 0x923F82A4, 0xAB1C5ED5,
    0xD807AA98, 0x12835B01, 0x243185BE, 0x550C7DC3, 0x72BE5D74, 0x80DEB1FE, 0x9BDC06A7, 0xC19BF174,
    0xE49B69C1, 0xEFBE4786, 0x0FC19DC6, 0x240CA1CC, 0x2DE92C6F, 0x4A7484AA, 0x5CB0A9DC, 0x76F988DA,
    0x983E5152, 0xA831C66D, 0xB00327C8, 0xBF597FC7, 0xC6E00BF3, 0xD5A79147, 0x06CA6351, 0x14292967,
    0x27B70A85, 0x2E1B2138, 0x4D2C6DFC, 0x53380D13, 0x650A7354, 0x766A0ABB, 0x81C2C92E, 0x92722C85,
    0xA2BFE8A1, 0xA81A664B, 0xC24B8B70, 0xC76C51A3, 0xD192E819, 0xD6990624, 0xF40E3585, 0x106AA070,
    0x19A4C116, 0x1E376C08, 0x2748774C, 0x34B0BCB5, 0x391C0CB3, 0x4ED8AA4A, 0x5B9CCA4F, 0x682E6FF3,
    0x748F82EE, 0x78A5636F, 0x84C87814, 0x8CC70208, 0x90BEFFFA, 0xA4506CEB, 0xBEF9A3F7, 0xC67178F2,
};

const uint32_t *sha256_round_constants(void) {
    return round_constants;
}

#ifdef __x86_64__

#include <cpuid.h>
#include <immintrin.h>

bool sha256_instructions_present(void) {
    const unsigned shuffle = 1u << 9, blend = 1u << 19, sha = 1u << 29;  // SSSE3, SSE4.1; SHA
    unsigned a, b, c, d;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & shuffle) || !(c & blend)) return false;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & sha);
}

enum { pair = 2 };

#define with_instructions __attribute__((target("sha,sse4.1")))

// Mixes one block into each of `count` states. A round has to wait for the one before, so two states take turns.
static inline __attribute__((always_inline)) with_instructions void compress_in_turns(uint32_t *states[],
                                                                                      const uint8_t *blocks[], int count) {
    // The instructions want the working words as two vectors, named from the highest word down: abef and cdgh.
    __m128i abef[pair], cdgh[pair], abef_before[pair], cdgh_before[pair];
    // The last sixteen words of each message schedule.
    __m128i w[pair][4];
    const __m128i big_endian = _mm_set_epi64x(0x0C0D0E0F08090A0B, 0x0405060700010203);
    for (int n = 0; n < count; n++) {
        __m128i cdab = _mm_shuffle_epi32(_mm_loadu_si128((const __m128i *)states[n]), 0xB1);
        __m128i efgh = _mm_shuffle_epi32(_mm_loadu_si128((const __m128i *)(states[n] + 4)), 0x1B);
        abef[n] = abef_before[n] = _mm_alignr_epi8(cdab, efgh, 8);
        cdgh[n] = cdgh_before[n] = _mm_blend_epi16(efgh, cdab, 0xF0);
        for (int i = 0; i < 4; i++) {
            w[n][i] = _mm_shuffle_epi8(_mm_loadu_si128((const __m128i *)blocks[n] + i), big_endian);
        }
    }
#pragma clang loop unroll(full)
    for (int group = 0; group < 16; group++) {
        for (int n = 0; n < count; n++) {
            __m128i now = w[n][group % 4];
            __m128i keyed = _mm_add_epi32(now, _mm_load_si128((const __m128i *)round_constants + group));
            // Two rounds each. What was abef is cdgh two rounds later.
            cdgh[n] = _mm_sha256rnds2_epu32(cdgh[n], abef[n], keyed);
            abef[n] = _mm_sha256rnds2_epu32(abef[n], cdgh[n], _mm_shuffle_epi32(keyed, 0x0E));
            __m128i next = w[n][(group + 1) % 4], third = w[n][(group + 2) % 4], last = w[n][(group + 3) % 4];
            __m128i sum = _mm_add_epi32(_mm_sha256msg1_epu32(now, next), _mm_alignr_epi8(last, third, 4));
            w[n][group % 4] = _mm_sha256msg2_epu32(sum, last);
        }
    }
    for (int n = 0; n < count; n++) {
        __m128i feba = _mm_shuffle_epi32(_mm_add_epi32(abef[n], abef_before[n]), 0x1B);
        __m128i dchg = _mm_shuffle_epi32(_mm_add_epi32(cdgh[n], cdgh_before[n]), 0xB1);
        _mm_storeu_si128((__m128i *)states[n], _mm_blend_epi16(feba, dchg, 0xF0));
        _mm_storeu_si128((__m128i *)(states[n] + 4), _mm_alignr_epi8(dchg, feba, 8));
    }
}

with_instructions void sha256_compress(uint32_t *state, const void *block) {
    compress_in_turns(&state, &(const uint8_t *){block}, 1);
}

static with_instructions void compress_pair(uint32_t *states[], const uint8_t *blocks[]) {
    compress_in_turns(states, blocks, pair);
}

#else

bool sha256_instructions_present(void) {
    return false;
}

void sha256_compress(uint32_t *state, const void *block) {
    (void)state;
    (void)block;
    __builtin_trap();
}

#endif

// Many messages at a time: each lane of a vector works on another one.

enum { lanes = 8, words = 8, block_bytes = 64 };

typedef uint32_t vector __attribute__((vector_size(4 * lanes)));

static const uint32_t initial_state[words] = {
    0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C, 0x1F83D9AB, 0x5BE0CD19,
};

#define rotate_right(x, n) ((x) >> (n) | (x) << (32 - (n)))

// Mixes one block of each lane into the lane's state (FIPS 180-4, section 6.2.2).
static inline __attribute__((always_inline)) void compress_lanes(uint32_t *states[lanes], const uint8_t *blocks[lanes]) {
    vector w[16], s[words];
    for (int lane = 0; lane < lanes; lane++) {
        for (int t = 0; t < 16; t++) {
            uint32_t word;
            memcpy(&word, blocks[lane] + 4 * t, 4);
            w[t][lane] = __builtin_bswap32(word);
        }
        for (int i = 0; i < words; i++) s[i][lane] = states[lane][i];
    }
    vector a = s[0], b = s[1], c = s[2], d = s[3], e = s[4], f = s[5], g = s[6], h = s[7];
#pragma clang loop unroll(full)
    for (int t = 0; t < 64; t++) {
        if (t >= 16) {
            vector early = w[(t - 15) % 16], late = w[(t - 2) % 16];
            w[t % 16] += w[(t - 7) % 16] + (rotate_right(early, 7) ^ rotate_right(early, 18) ^ early >> 3) +
                         (rotate_right(late, 17) ^ rotate_right(late, 19) ^ late >> 10);
        }
        vector first = h + (rotate_right(e, 6) ^ rotate_right(e, 11) ^ rotate_right(e, 25)) + (g ^ (e & (f ^ g))) +
                       w[t % 16] + round_constants[t];
        vector second = (rotate_right(a, 2) ^ rotate_right(a, 13) ^ rotate_right(a, 22)) + ((a & b) | (c & (a | b)));
        h = g, g = f, f = e, e = d + first, d = c, c = b, b = a, a = first + second;
    }
    s[0] += a, s[1] += b, s[2] += c, s[3] += d, s[4] += e, s[5] += f, s[6] += g, s[7] += h;
    for (int lane = 0; lane < lanes; lane++) {
        for (int i = 0; i < words; i++) states[lane][i] = s[i][lane];
    }
}

static void compress_lanes_anywhere(uint32_t *states[lanes], const uint8_t *blocks[lanes]) {
    compress_lanes(states, blocks);
}

#ifdef __x86_64__
__attribute__((target("avx2"))) static void compress_lanes_avx2(uint32_t *states[lanes], const uint8_t *blocks[lanes]) {
    compress_lanes(states, blocks);
}

// AVX-512 rotates a vector in one instruction instead of three. The vectors keep their width, because wider ones would
// lower the clock of the processors that lack the SHA instructions.
__attribute__((target("avx512vl,avx512bw"))) static void compress_lanes_avx512(uint32_t *states[lanes],
                                                                               const uint8_t *blocks[lanes]) {
    compress_lanes(states, blocks);
}
#endif

// Hashes `width` messages at a time. A lane takes the next message as soon as it has finished one.
static inline __attribute__((always_inline)) void hash_in_lanes(void compress(uint32_t *[], const uint8_t *[]), int width,
                                                                const uint8_t *blocks, const uint32_t *ends, size_t count,
                                                                uint32_t *states) {
    uint32_t unused_state[words] = {0};
    const uint8_t unused_block[block_bytes] = {0};
    uint32_t *state[lanes];
    const uint8_t *block[lanes], *end[lanes];
    for (int lane = 0; lane < width; lane++) block[lane] = end[lane] = unused_block;
    for (size_t next = 0;;) {
        int working = 0;
        for (int lane = 0; lane < width; lane++) {
            if (block[lane] == end[lane] && next < count) {
                state[lane] = states + words * next;
                block[lane] = blocks + (next == 0 ? 0 : (size_t)block_bytes * ends[next - 1]);
                end[lane] = blocks + (size_t)block_bytes * ends[next];
                next++;
            } else if (block[lane] == end[lane]) {
                state[lane] = unused_state;
                block[lane] = end[lane] = unused_block;
            }
            working += block[lane] != end[lane];
        }
        if (working == 0) return;
        compress(state, block);
        for (int lane = 0; lane < width; lane++) {
            if (block[lane] != end[lane]) block[lane] += block_bytes;
        }
    }
}

void sha256_hash_messages(const uint8_t *blocks, const uint32_t *ends, size_t count, uint32_t *states,
                          bool has_instructions) {
    for (size_t i = 0; i < count; i++) memcpy(states + words * i, initial_state, sizeof initial_state);
#ifdef __x86_64__
    if (has_instructions) return hash_in_lanes(compress_pair, pair, blocks, ends, count, states);
    if (__builtin_cpu_supports("avx512vl") && __builtin_cpu_supports("avx512bw")) {
        return hash_in_lanes(compress_lanes_avx512, lanes, blocks, ends, count, states);
    }
    if (__builtin_cpu_supports("avx2")) return hash_in_lanes(compress_lanes_avx2, lanes, blocks, ends, count, states);
#endif
    hash_in_lanes(compress_lanes_anywhere, lanes, blocks, ends, count, states);
}
