// A validator that accepts every transaction. It answers all lines that were waiting with one write.

#include <string.h>
#include <unistd.h>

#include "../measuring.h"

// A line begins with {"id":"…", and so does its answer.
enum { BUFFER_BYTES = 1 << 20, BEGINNING_BYTES = sizeof "{\"id\":\"\"," - 1 + 64 };

int main(void) {
    static char input[BUFFER_BYTES], output[BUFFER_BYTES];
    setvbuf(stdout, output, _IOFBF, sizeof output);
    size_t length = 0;
    for (ssize_t count; (count = read(0, input + length, sizeof input - length)) > 0;) {
        char *line = input, *end = input + length + count;
        for (char *newline; (newline = memchr(line, '\n', end - line)); line = newline + 1) {
            fwrite(line, 1, BEGINNING_BYTES, stdout);
            fputs("\"accept\":true}\n", stdout);
        }
        check(fflush(stdout) == 0, "write");
        memmove(input, line, length = end - line);
    }
}
