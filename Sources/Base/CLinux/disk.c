// Decides what a suspended call needs of a disk, so that a failing disk can refuse it.
//
// A call that the kernel would refuse anyway, or that writes no byte, needs nothing. It proceeds, and gets the kernel's answer.
#define _GNU_SOURCE
#include "CLinux.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

// Older headers lack these.
#ifndef RWF_NOAPPEND
#define RWF_NOAPPEND 0x20
#endif
#ifndef FALLOC_FL_WRITE_ZEROES
#define FALLOC_FL_WRITE_ZEROES 0x80
#endif

enum {
    // Stands for the descriptor's own offset.
    CURRENT_OFFSET = -1,
    // Leaves room for the RWF_ flags of future kernels.
    POSSIBLE_WRITE_FLAGS = 0xFFFF,
    // The default of fs.aio-max-nr.
    MAX_SUBMISSIONS = 65536,
};

static int64_t smaller(int64_t one, int64_t other) { return one < other ? one : other; }

// MARK: Reading the arguments

static int read_whole(pid_t thread, uint64_t address, void *bytes, size_t count) {
    return linux_read_memory(thread, address, bytes, count) == (ssize_t)count;
}

// Returns the length of a buffer, or 0 if its first byte cannot be read.
static int64_t buffer_bytes(pid_t thread, uint64_t address, int64_t length) {
    char first;
    return length > 0 && read_whole(thread, address, &first, 1) ? length : 0;
}

// Returns the length of all buffers in an array of `struct iovec`, or 0 if the array is invalid.
static int64_t vector_bytes(pid_t thread, uint64_t address, uint64_t count) {
    struct iovec parts[IOV_MAX];
    if (count > IOV_MAX || !read_whole(thread, address, parts, count * sizeof *parts)) return 0;
    int64_t sum = 0;
    for (const struct iovec *part = parts; part < parts + count; part++) {
        if (part->iov_len > SSIZE_MAX) return 0;
        if (sum == 0 && part->iov_len > 0 && !buffer_bytes(thread, (uintptr_t)part->iov_base, 1)) return 0;
        sum += smaller(part->iov_len, INT_MAX);
    }
    return sum;
}

// Reads an offset unless the pointer is null. Returns whether it is valid.
static int read_offset(pid_t thread, uint64_t address, int64_t *offset) {
    return !address || (read_whole(thread, address, offset, sizeof *offset) && *offset >= 0);
}

static enum linux_disk_operation read_submission(const struct linux_call *call, int index, struct linux_disk_request *request) {
    uint64_t address;
    struct iocb block;
    if (!read_whole(call->thread, call->arguments[2] + index * sizeof address, &address, sizeof address) ||
        !read_whole(call->thread, address, &block, sizeof block) || block.aio_offset < 0)
        return LINUX_DISK_NOTHING;
    request->target = block.aio_fildes;
    request->offset = block.aio_offset;
    request->flags = block.aio_rw_flags;
    switch (block.aio_lio_opcode) {
    case IOCB_CMD_FSYNC:
    case IOCB_CMD_FDSYNC: return LINUX_DISK_SYNC;
    case IOCB_CMD_PWRITE: request->bytes = buffer_bytes(call->thread, block.aio_buf, block.aio_nbytes); return LINUX_DISK_WRITE;
    case IOCB_CMD_PWRITEV: request->bytes = vector_bytes(call->thread, block.aio_buf, block.aio_nbytes); return LINUX_DISK_WRITE;
    default: return LINUX_DISK_NOTHING;
    }
}

static enum linux_disk_operation read_write(const struct linux_call *call, struct linux_disk_request *request) {
    const uint64_t *arguments = call->arguments;
    int has_one_buffer = call->number == __NR_write || call->number == __NR_pwrite64;
    request->bytes = has_one_buffer ? buffer_bytes(call->thread, arguments[1], arguments[2])
                                    : vector_bytes(call->thread, arguments[1], arguments[2]);
    if (call->number == __NR_write || call->number == __NR_writev) return LINUX_DISK_WRITE;
    request->offset = arguments[3];
    if (call->number == __NR_pwritev2) request->flags = arguments[5];
    return request->offset >= (call->number == __NR_pwritev2 ? CURRENT_OFFSET : 0) ? LINUX_DISK_WRITE : LINUX_DISK_NOTHING;
}

// splice(2) and copy_file_range(2) have the same arguments.
static enum linux_disk_operation read_transfer(const struct linux_call *call, struct linux_disk_request *request) {
    const uint64_t *arguments = call->arguments;
    request->source = arguments[0];
    request->target = arguments[2];
    request->bytes = arguments[4] > INT_MAX ? INT_MAX : arguments[4];
    unsigned flags = arguments[5];
    if (!read_offset(call->thread, arguments[1], &request->source_offset) || !read_offset(call->thread, arguments[3], &request->offset))
        return LINUX_DISK_NOTHING;
    if (call->number == __NR_copy_file_range) return flags ? LINUX_DISK_NOTHING : LINUX_DISK_COPY;
    request->flags = flags;
    unsigned known = SPLICE_F_MOVE | SPLICE_F_NONBLOCK | SPLICE_F_MORE | SPLICE_F_GIFT;
    return arguments[1] || flags & ~known ? LINUX_DISK_NOTHING : LINUX_DISK_SPLICE;
}

static enum linux_disk_operation read_clone(const struct linux_call *call, struct linux_disk_request *request) {
    struct file_clone_range range = {.src_fd = call->arguments[2]};
    unsigned command = call->arguments[1];
    if (command != FICLONE && (command != FICLONERANGE || !read_whole(call->thread, call->arguments[2], &range, sizeof range)))
        return LINUX_DISK_NOTHING;
    request->source = range.src_fd;
    request->source_offset = range.src_offset;
    request->bytes = INT_MAX;
    return request->source_offset < 0 ? LINUX_DISK_NOTHING : LINUX_DISK_CLONE;
}

static enum linux_disk_operation read_operation(const struct linux_call *call, int index, struct linux_disk_request *request) {
    const uint64_t *arguments = call->arguments;
    switch (call->number) {
    case __NR_fsync:
    case __NR_fdatasync: return LINUX_DISK_SYNC;
    case __NR_syncfs: return LINUX_DISK_SYNC_FILE_SYSTEM;
    case __NR_msync: return arguments[0] % getpagesize() || arguments[2] & MS_ASYNC ? LINUX_DISK_NOTHING : LINUX_DISK_SYNC_MEMORY;
    case __NR_write:
    case __NR_writev:
    case __NR_pwrite64:
    case __NR_pwritev:
    case __NR_pwritev2: return read_write(call, request);
    case __NR_splice:
    case __NR_copy_file_range: return read_transfer(call, request);
    case __NR_sendfile:
        request->source = arguments[1];
        request->bytes = arguments[3];
        return read_offset(call->thread, arguments[2], &request->source_offset) ? LINUX_DISK_COPY : LINUX_DISK_NOTHING;
    case __NR_fallocate:
        request->flags = arguments[1];
        request->offset = arguments[2];
        request->bytes = arguments[3];
        return request->offset < 0 ? LINUX_DISK_NOTHING : LINUX_DISK_ALLOCATE;
    case __NR_ioctl: return read_clone(call, request);
    case __NR_io_submit: return read_submission(call, index, request);
    // This includes sync(2), which cannot fail.
    default: return LINUX_DISK_NOTHING;
    }
}

int linux_disk_request_count(const struct linux_call *call) {
    int64_t count = call->number == __NR_io_submit ? call->arguments[1] : 1;
    return count < 0 ? 0 : smaller(count, MAX_SUBMISSIONS);
}

struct linux_disk_request linux_read_disk_request(const struct linux_call *call, int index) {
    struct linux_disk_request request = {
        .target = call->arguments[0], .source = -1, .offset = CURRENT_OFFSET, .source_offset = CURRENT_OFFSET};
    request.operation = read_operation(call, index, &request);
    return request;
}

// MARK: The space that a file has

// Estimates `is_allocated` from the number of blocks, on a file system that does not list extents, such as tmpfs.
static int seems_allocated(int file, const struct stat *status, int64_t start, int64_t end) {
    if (status->st_blocks * S_BLKSIZE >= (end > status->st_size ? end : status->st_size)) return 1;
    // Seeking in `file` would move the program's offset.
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    int own = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (own < 0) return 0;
    off_t hole = linux_next_hole(own, start);
    close(own);
    return hole >= end;
}

// Returns whether the file has blocks of its own for all of the range.
static int is_allocated(int file, const struct stat *status, int64_t start, int64_t end) {
    while (start < end) {
        union {
            struct fiemap map;
            char room[sizeof(struct fiemap) + sizeof(struct fiemap_extent)];
        } query = {.map = {.fm_start = start, .fm_length = end - start, .fm_extent_count = 1}};
        if (ioctl(file, FS_IOC_FIEMAP, &query) != 0) return seems_allocated(file, status, start, end);
        const struct fiemap_extent *extent = query.map.fm_extents;
        if (query.map.fm_mapped_extents == 0 || extent->fe_flags & FIEMAP_EXTENT_SHARED) return 0;
        int64_t first = extent->fe_logical, next = first + extent->fe_length;
        if (first > start || next <= start) return 0;
        // XFS sets space aside behind a growing file, but takes it back when the disk is full.
        if (extent->fe_flags & FIEMAP_EXTENT_DELALLOC && smaller(next, end) - status->st_blksize >= status->st_size) return 0;
        start = next;
    }
    return 1;
}

// Returns whether a write to the range succeeds on a full disk.
//
// On a full disk, ext4 and XFS still accept an append that fits into the file's last block, whereas Btrfs fails it. We
// fail such an append unless the program has preallocated the next block. Otherwise a log with short records would
// almost never get ENOSPC.
static int has_room(int file, const struct stat *status, int64_t start, int64_t end) {
    if (!is_allocated(file, status, start, end)) return 0;
    if (end <= status->st_size) return 1;
    int64_t next_block = (status->st_size + status->st_blksize - 1) / status->st_blksize * status->st_blksize;
    return is_allocated(file, status, next_block, next_block + 1);
}

static int may_share_blocks(int file) {
    struct statfs system;
    return fstatfs(file, &system) == 0 && system.f_type != EXT4_SUPER_MAGIC && system.f_type != TMPFS_MAGIC;
}

// MARK: Deciding

// Returns whether this mode of fallocate(2) takes blocks. The others free or move blocks, or are invalid.
static int takes_blocks(unsigned mode, int file) {
    unsigned action = mode & ~FALLOC_FL_KEEP_SIZE;
    return action == 0 || action == FALLOC_FL_ZERO_RANGE || mode == FALLOC_FL_WRITE_ZEROES ||
           (action == FALLOC_FL_UNSHARE_RANGE && may_share_blocks(file));
}

// Returns how many bytes the source of a copy can deliver at most.
static int64_t source_bytes(const struct linux_disk_request *request, int source) {
    struct stat status;
    int mode = fcntl(source, F_GETFL);
    if (mode < 0 || mode & (O_WRONLY | O_PATH) || fstat(source, &status) != 0) return 0;
    if (request->operation == LINUX_DISK_SPLICE) {
        int waiting = 0;
        if (!S_ISFIFO(status.st_mode) || ioctl(source, FIONREAD, &waiting) != 0 || waiting > 0) return waiting;
        // The call waits at an empty pipe, unless the last writer has closed it.
        struct pollfd hangup = {.fd = source};
        return request->flags & SPLICE_F_NONBLOCK || mode & O_NONBLOCK || poll(&hangup, 1, 0) > 0 ? 0 : fcntl(source, F_GETPIPE_SZ);
    }
    if (!S_ISREG(status.st_mode)) return S_ISCHR(status.st_mode) || S_ISBLK(status.st_mode) ? INT_MAX : 0;
    return status.st_size - (request->source_offset == CURRENT_OFFSET ? lseek(source, 0, SEEK_CUR) : request->source_offset);
}

// Returns how many bytes the request would write or allocate in the target file; 0 or less if there are none.
static int64_t covered_bytes(const struct linux_disk_request *request, int target, int mode, int source) {
    if (request->operation == LINUX_DISK_WRITE) return request->flags & ~POSSIBLE_WRITE_FLAGS ? 0 : request->bytes;
    if (request->operation == LINUX_DISK_ALLOCATE) return takes_blocks(request->flags, target) ? request->bytes : 0;
    return mode & O_APPEND ? 0 : smaller(request->bytes, source_bytes(request, source));
}

// Returns the offset at which the request begins to write. O_APPEND overrides even the offset of pwrite(2).
static int64_t first_offset(const struct linux_disk_request *request, int target, int mode, const struct stat *status) {
    int is_write = request->operation == LINUX_DISK_WRITE;
    int appends = is_write && (request->flags & RWF_APPEND || (mode & O_APPEND && !(request->flags & RWF_NOAPPEND)));
    return appends ? status->st_size : request->offset == CURRENT_OFFSET ? lseek(target, 0, SEEK_CUR) : request->offset;
}

static int is_synchronous(const struct linux_disk_request *request, int mode) {
    // O_SYNC includes the bit of O_DSYNC.
    return mode & O_DSYNC || (request->operation == LINUX_DISK_WRITE && request->flags & (RWF_SYNC | RWF_DSYNC));
}

int64_t linux_offset_of_durable_write(const struct linux_disk_request *request, int target) {
    struct stat status;
    int mode = fcntl(target, F_GETFL);
    if (mode < 0 || fstat(target, &status) != 0 || !(is_synchronous(request, mode) || mode & O_DIRECT)) return -1;
    return first_offset(request, target, mode, &status);
}

enum linux_disk_need linux_need_of_disk_request(const struct linux_disk_request *request, int target, int source) {
    struct stat status;
    int mode = fcntl(target, F_GETFL);
    if (mode < 0 || mode & O_PATH || fstat(target, &status) != 0) return LINUX_NEEDS_NOTHING;
    if (request->operation == LINUX_DISK_SYNC || request->operation == LINUX_DISK_SYNC_FILE_SYSTEM)
        return S_ISREG(status.st_mode) || S_ISDIR(status.st_mode) ? LINUX_NEEDS_SYNC : LINUX_NEEDS_NOTHING;
    if (!S_ISREG(status.st_mode) || (mode & O_ACCMODE) == O_RDONLY) return LINUX_NEEDS_NOTHING;

    int64_t bytes = covered_bytes(request, target, mode, source);
    if (bytes <= 0) return LINUX_NEEDS_NOTHING;
    if (request->operation == LINUX_DISK_CLONE) return may_share_blocks(target) ? LINUX_NEEDS_SPACE : LINUX_NEEDS_NOTHING;

    int64_t start = first_offset(request, target, mode, &status);
    int64_t end;
    if (__builtin_add_overflow(start, bytes, &end)) return LINUX_NEEDS_NOTHING;
    if (!has_room(target, &status, start, end)) return LINUX_NEEDS_SPACE;
    return is_synchronous(request, mode) ? LINUX_NEEDS_SYNC : LINUX_NEEDS_NOTHING;
}
