// A library to preload into mariadbd. It delays threads so that they meet in the order of the race, and omits no call.
// It also keeps `ibdata1.synced`, a copy of ibdata1 at its latest sync: all that is certain to survive a power cut.
//
// The race begins when the file `armed` exists. With the variable CONTROL, the page cleaner syncs again after its pause.
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum Phase {
    IDLE,
    FIRST_PAGE_WRITTEN,  // ibdata1 needs a sync, and the rest of the batch waits.
    CLEANER_SYNCED,      // The page cleaner has synced ibdata1, and the rest of the batch is being written.
    BATCH_WRITTEN,       // The last writer is syncing the other tablespace, and the page cleaner continues.
};

enum { PAGE_BYTES = 16384, LSN_OFFSET = 16, DOUBLEWRITE_BEGIN = 64 * PAGE_BYTES, DOUBLEWRITE_END = 192 * PAGE_BYTES };

static _Atomic enum Phase phase = IDLE;

static bool advance(enum Phase from, enum Phase to) { return atomic_compare_exchange_strong(&phase, &from, to); }

static void wait_while(enum Phase current) {
    while (phase == current) usleep(1000);
}

// No system call shows that the page cleaner has cleared its flag, so this leaves ample time for those few instructions.
static void let_cleaner_clear_flag(void) { sleep(1); }

static bool is_file(int fd, const char *path) {
    struct stat opened, named;
    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

static void keep_synced_copy(int fd) {
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    int copy = open("ibdata1.synced", O_WRONLY | O_CREAT, 0600);
    off_t offset = 0;
    ssize_t count;
    do count = sendfile(copy, fd, &offset, 1 << 30);
    while (count > 0);
    if (count < 0 || close(copy) != 0) abort();
    pthread_mutex_unlock(&mutex);
}

// Returns whether a write belongs to a batch that has passed the doublewrite buffer. New pages bypass that buffer.
static bool is_page_of_batch(int fd, off64_t offset) {
    if (!is_file(fd, "ibdata1")) return is_file(fd, "test/other.ibd");
    if (offset >= DOUBLEWRITE_BEGIN && offset < DOUBLEWRITE_END) return false;
    uint64_t old_lsn;
    return pread(fd, &old_lsn, sizeof old_lsn, offset + LSN_OFFSET) == sizeof old_lsn && old_lsn != 0;
}

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset) {
    if (access("armed", F_OK) == 0 && is_page_of_batch(fd, offset)) {
        bool is_first = is_file(fd, "ibdata1") && advance(IDLE, FIRST_PAGE_WRITTEN);
        if (!is_first) {
            wait_while(IDLE);
            wait_while(FIRST_PAGE_WRITTEN);
        }
    }
    return syscall(SYS_pwrite64, fd, bytes, count, offset);
}

int fdatasync(int fd) {
    int result = syscall(SYS_fdatasync, fd);
    if (is_file(fd, "ibdata1")) {
        keep_synced_copy(fd);
        // While the writers wait, only the page cleaner can get here.
        if (advance(FIRST_PAGE_WRITTEN, CLEANER_SYNCED)) {
            wait_while(CLEANER_SYNCED);
            if (getenv("CONTROL")) return fdatasync(fd);
        }
    } else if (is_file(fd, "test/other.ibd") && advance(CLEANER_SYNCED, BATCH_WRITTEN)) {
        let_cleaner_clear_flag();
    }
    return result;
}

int fsync(int fd) {
    int result = syscall(SYS_fsync, fd);
    if (is_file(fd, "ibdata1")) keep_synced_copy(fd);
    return result;
}
