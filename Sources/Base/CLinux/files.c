// Reads the suspended calls that concern files, and inspects those files.
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// A read of another process's memory fails as a whole if it ends in a page that is not mapped.
enum { SMALLEST_PAGE_BYTES = 4096 };

enum linux_file_effect linux_effect_on_files(const struct linux_call *call) {
    switch (call->number) {
    case __NR_fsync:
    case __NR_fdatasync: return LINUX_FILE_SYNC_ONE;
    case __NR_sync:
    case __NR_syncfs: return LINUX_FILE_SYNC_ALL;
    case __NR_msync: return LINUX_FILE_SYNC_MAPPED;
#ifdef __NR_open
    case __NR_open:
    case __NR_creat:
#endif
    case __NR_openat:
    case __NR_openat2: return LINUX_FILE_OPEN;
    case __NR_io_setup: return LINUX_FILE_ASYNCHRONOUS;
    case __NR_ftruncate: return LINUX_FILE_TRUNCATE;
    case __NR_truncate: return LINUX_FILE_TRUNCATE_BY_NAME;
    case __NR_fallocate: return LINUX_FILE_ALLOCATE;
#ifdef __NR_open
    case __NR_link:
#endif
    case __NR_linkat: return LINUX_FILE_LINK;
#ifdef __NR_open
    case __NR_unlink: return LINUX_FILE_UNLINK;
    case __NR_mkdir: return LINUX_FILE_MAKE_FOLDER;
    case __NR_rename:
#endif
    case __NR_renameat:
    case __NR_renameat2: return LINUX_FILE_RENAME;
    case __NR_unlinkat: return LINUX_FILE_UNLINK;
    case __NR_mkdirat: return LINUX_FILE_MAKE_FOLDER;
    default: return LINUX_FILE_WRITE;
    }
}

static int read_path(pid_t thread, uint64_t address, char *path, size_t room) {
    for (size_t done = 0; done < room;) {
        size_t count = SMALLEST_PAGE_BYTES - (address + done) % SMALLEST_PAGE_BYTES;
        if (count > room - done) count = room - done;
        if (linux_read_memory(thread, address + done, path + done, count) < 0) return -1;
        if (memchr(path + done, 0, count)) return 0;
        done += count;
    }
    errno = ENAMETOOLONG;
    return -1;
}

int linux_read_opening(const struct linux_call *call, struct linux_opening *opening, char *path, size_t room) {
    int has_folder = call->number == __NR_openat || call->number == __NR_openat2 || call->number == __NR_renameat ||
                     call->number == __NR_renameat2 || call->number == __NR_unlinkat || call->number == __NR_mkdirat;
    const uint64_t *arguments = call->arguments + has_folder;
    uint64_t flags = arguments[1];
#ifdef __NR_creat
    if (call->number == __NR_creat) flags = O_WRONLY | O_CREAT | O_TRUNC;
#endif
    // The flags are the first member of `struct open_how`.
    if (call->number == __NR_openat2 && linux_read_memory(call->thread, arguments[1], &flags, sizeof flags) < 0) return -1;
    opening->folder = has_folder ? (int)call->arguments[0] : AT_FDCWD;
    opening->writes = (flags & (O_WRONLY | O_RDWR)) != 0;
    opening->creates = (flags & O_CREAT) != 0;
    opening->truncates = (flags & O_TRUNC) != 0;
    // O_SYNC includes the bit of O_DSYNC.
    opening->is_synchronous = (flags & (O_DSYNC | O_DIRECT)) != 0;
    return read_path(call->thread, arguments[0], path, room);
}

int linux_read_new_name(const struct linux_call *call, struct linux_opening *opening, char *path, size_t room) {
    int has_folder = call->number == __NR_renameat || call->number == __NR_renameat2;
    opening->folder = has_folder ? (int)call->arguments[2] : AT_FDCWD;
    return read_path(call->thread, call->arguments[has_folder ? 3 : 1], path, room);
}

int linux_has_writers(int file) {
    // The kernel grants a lease only without writers. One that arrives meanwhile would end this process with SIGIO.
    if (fcntl(file, F_SETSIG, SIGURG) != 0) return 0;
    if (fcntl(file, F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
    fcntl(file, F_SETLEASE, F_UNLCK);
    return 0;
}

off_t linux_next_hole(int file, off_t offset) { return lseek(file, offset, SEEK_HOLE); }
