// The inner loop of the check for UTF-8. It is in C, because Swift cannot choose wider vectors while the program runs.
#pragma once

#include <stdbool.h>
#include <stddef.h>

/// How many bytes are checked at a time.
#define UTF8_BLOCK_BYTES 32

/// Whether each byte may follow the three before it, which is all that UTF-8 asks. There must be at least one block,
/// and three readable bytes before it.
bool utf8_fits_predecessors(const void *_Nonnull bytes, size_t count);
