// What a debugger does to the threads of another process (ptrace(2)).
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// The kernel moves whole words, so the bytes around the new ones are read first.
static int poke(pid_t thread, uint64_t address, const unsigned char *bytes, size_t count) {
    while (count > 0) {
        size_t skipped = address % sizeof(long), room = sizeof(long) - skipped, length = count < room ? count : room;
        void *place = (void *)(uintptr_t)(address - skipped);
        errno = 0;
        long word = ptrace(PTRACE_PEEKTEXT, thread, place, NULL);
        if (errno != 0) return -1;
        memcpy((unsigned char *)&word + skipped, bytes, length);
        if (ptrace(PTRACE_POKETEXT, thread, place, (void *)word) != 0) return -1;
        address += length, bytes += length, count -= length;
    }
    return 0;
}

int linux_write_as_tracer(pid_t thread, int is_child, uint64_t address, const void *bytes, size_t count) {
    // Seizing sends no signal. For a stopped thread it returns once the thread can be traced, and detaching leaves the
    // thread stopped.
    if (ptrace(PTRACE_SEIZE, thread, NULL, NULL) != 0) return -1;
    int result = poke(thread, address, bytes, count), code = errno;
    if (ptrace(PTRACE_DETACH, thread, NULL, NULL) != 0 && !is_child) {
        // The thread was killed meanwhile, and its parent learns of that only after the tracer has.
        while (waitpid(thread, NULL, __WALL) < 0 && errno == EINTR) continue;
    }
    errno = code;
    return result;
}

int linux_stop_thread(pid_t process, pid_t thread) { return (int)syscall(SYS_tgkill, process, thread, SIGSTOP); }
