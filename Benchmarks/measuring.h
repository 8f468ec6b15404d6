// What the loads have in common.

#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static inline void check(int succeeded, const char *what) {
    if (succeeded) return;
    perror(what);
    exit(1);
}

static inline double seconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec * 1e-9;
}
