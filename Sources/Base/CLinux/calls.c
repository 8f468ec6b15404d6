#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

int linux_open_folder(int parent, const char *name) {
    int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    struct open_how how = {.flags = (uint64_t)flags, .resolve = RESOLVE_NO_XDEV};
    int folder = (int)syscall(SYS_openat2, parent, name, &how, sizeof how);
    if (folder >= 0 || (errno != ENOSYS && errno != EPERM)) return folder;
    // Before Linux 5.6, and in sandboxes that refuse the call, only mounts of other file systems are recognised.
    folder = openat(parent, name, flags);
    if (folder < 0) return folder;
    struct stat outside, inside;
    if (fstat(parent, &outside) == 0 && fstat(folder, &inside) == 0 && outside.st_dev == inside.st_dev) return folder;
    close(folder);
    errno = EXDEV;
    return -1;
}

// Linux 6.6: the caller and whoever answers share a processor, which halves the time of an answer.
#ifndef SECCOMP_IOCTL_NOTIF_SET_FLAGS
#define SECCOMP_IOCTL_NOTIF_SET_FLAGS SECCOMP_IOW(4, __u64)
#define SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP (1UL << 0)
#endif

void linux_hasten_answers(int intercepted) {
    ioctl(intercepted, SECCOMP_IOCTL_NOTIF_SET_FLAGS, SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP);
}

int linux_share_first_call(struct linux_first_call **shared) {
    int descriptor = memfd_create("first call", MFD_CLOEXEC);
    if (descriptor < 0) return -1;
    // Allocate the page now. A failed write can be reported, but a failed page fault would raise SIGBUS.
    static const struct linux_first_call empty;
    if (write(descriptor, &empty, sizeof empty) == sizeof empty) {
        *shared = mmap(NULL, sizeof empty, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
        if (*shared != MAP_FAILED) return descriptor;
    }
    int code = errno;
    close(descriptor);
    errno = code;
    return -1;
}

int linux_next_call(int intercepted, struct linux_call *call, struct linux_first_call *shared) {
    struct seccomp_notif own;
    _Static_assert(sizeof own <= offsetof(struct linux_first_call, process), "the call fits before the pid");
    struct seccomp_notif *notification = shared ? (struct seccomp_notif *)shared : &own;
    // The kernel refuses a buffer that is not zeroed.
    memset(notification, 0, sizeof own);
    if (ioctl(intercepted, SECCOMP_IOCTL_NOTIF_RECV, notification) != 0) return -1;
    call->id = notification->id;
    call->thread = (pid_t)notification->pid;
    call->number = notification->data.nr;
    memcpy(call->arguments, notification->data.args, sizeof call->arguments);
    return 0;
}

int linux_call_waits(int intercepted, uint64_t id) {
    return ioctl(intercepted, SECCOMP_IOCTL_NOTIF_ID_VALID, &id) == 0;
}

int linux_continue_call(int intercepted, uint64_t id) {
    struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    return ioctl(intercepted, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

int linux_end_call(int intercepted, uint64_t id, int64_t value, int code) {
    struct seccomp_notif_resp response = {.id = id, .val = value, .error = -code};
    return ioctl(intercepted, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

// Returns 1 if a thread has no descriptor with this number, 0 if it has one, or -1 and errno.
static int is_free(pid_t thread, int number) {
    char path[48];
    struct stat status;
    snprintf(path, sizeof path, "/proc/%d/fd/%d", thread, number);
    return lstat(path, &status) == 0 ? 0 : errno == ENOENT ? 1 : -1;
}

int linux_give_watched_descriptor(int intercepted, const struct linux_call *call, int descriptor, int closes_on_exec) {
    // The kernel replaces whatever has the chosen number. It hands out the lowest free number itself, so while one below
    // the range is free, no other thread gets the chosen one in the meantime.
    int room = is_free(call->thread, LINUX_FIRST_WATCHED_DESCRIPTOR - 1);
    for (int number = LINUX_LAST_WATCHED_DESCRIPTOR; room == 1 && number >= LINUX_FIRST_WATCHED_DESCRIPTOR; number--) {
        if (is_free(call->thread, number) != 1) continue;
        struct seccomp_notif_addfd addition = {
            .id = call->id,
            .flags = SECCOMP_ADDFD_FLAG_SETFD,
            .srcfd = (uint32_t)descriptor,
            .newfd = (uint32_t)number,
            .newfd_flags = closes_on_exec ? O_CLOEXEC : 0,
        };
        return ioctl(intercepted, SECCOMP_IOCTL_NOTIF_ADDFD, &addition);
    }
    if (room >= 0) errno = EMFILE;
    return -1;
}

// Moves bytes through /proc, because some sandboxes refuse the system calls but allow the file.
static ssize_t use_memory_file(pid_t process, uint64_t address, void *bytes, size_t count, int mode) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/mem", process);
    int file = open(path, mode | O_CLOEXEC);
    if (file < 0) return -1;
    ssize_t length = mode == O_RDONLY ? pread(file, bytes, count, (off_t)address) : pwrite(file, bytes, count, (off_t)address);
    int code = errno;
    close(file);
    errno = code;
    return length;
}

ssize_t linux_read_memory(pid_t process, uint64_t address, void *bytes, size_t count) {
    struct iovec here = {bytes, count}, there = {(void *)(uintptr_t)address, count};
    ssize_t length = process_vm_readv(process, &here, 1, &there, 1, 0);
    if (length >= 0 || (errno != EPERM && errno != ENOSYS)) return length;
    return use_memory_file(process, address, bytes, count, O_RDONLY);
}

ssize_t linux_write_memory(pid_t process, uint64_t address, const void *bytes, size_t count) {
    struct iovec here = {(void *)bytes, count}, there = {(void *)(uintptr_t)address, count};
    ssize_t length = process_vm_writev(process, &here, 1, &there, 1, 0);
    if (length >= 0 || (errno != EPERM && errno != ENOSYS)) return length;
    return use_memory_file(process, address, (void *)bytes, count, O_WRONLY);
}

int linux_duplicate_closes_on_exec(const struct linux_call *call) {
    return call->number == __NR_fcntl && (int)call->arguments[1] == F_DUPFD_CLOEXEC;
}

int linux_lowest_duplicate(const struct linux_call *call) {
    return call->number == __NR_fcntl ? (int)call->arguments[2] : 0;
}

// Returns the number behind a label in a file of /proc, or -1 and errno.
static int64_t labelled_number(const char *path, const char *label, int base) {
    char text[1024];
    FILE *file = fopen(path, "re");
    if (!file) return -1;
    // The list of groups has no useful limit, so the file is read line by line.
    size_t length = strlen(label);
    int is_found = 0;
    while (!is_found && fgets(text, sizeof text, file)) is_found = strncmp(text, label, length) == 0;
    fclose(file);
    if (is_found) return (int64_t)strtoull(text + length, NULL, base);
    errno = ESRCH;
    return -1;
}

int64_t linux_status_number(pid_t thread, const char *label, int base) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/status", thread);
    return labelled_number(path, label, base);
}

pid_t linux_signalled_process(const struct linux_call *call) {
    int target = (int)call->arguments[0];
    if (call->number == __NR_kill) return target < -1 && target > INT32_MIN ? -target : target;
    char path[48];
    snprintf(path, sizeof path, "/proc/%d/fdinfo/%d", call->thread, target);
    int64_t pid = labelled_number(path, "Pid:", 10);
    return pid < 0 ? 0 : (pid_t)pid;
}

int linux_open_thread(pid_t thread) {
    // O_EXCL is PIDFD_THREAD. Before Linux 6.9 only the main thread has a pidfd, and /proc has to name that thread.
    int pidfd = (int)syscall(SYS_pidfd_open, thread, O_EXCL);
    if (pidfd < 0) pidfd = linux_open_process(thread);
    if (pidfd >= 0) return pidfd;
    int64_t process = linux_status_number(thread, "Tgid:", 10);
    return process < 0 ? -1 : linux_open_process((pid_t)process);
}

int linux_take_descriptor(int process, int number) {
    return (int)syscall(SYS_pidfd_getfd, process, number, 0);
}

int linux_is_unused_tcp(int socket) {
    int type = 0;
    socklen_t length = sizeof type;
    if (getsockopt(socket, SOL_SOCKET, SO_TYPE, &type, &length) != 0 || type != SOCK_STREAM) return 0;
    struct tcp_info info;
    length = sizeof info;
    return getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) == 0 && info.tcpi_state == TCP_CLOSE;
}

ssize_t linux_send_packet(int socket, const void *bytes, size_t count, const int *descriptors, int descriptor_count) {
    struct iovec piece = {(void *)bytes, count};
    struct msghdr message = {.msg_iov = &piece, .msg_iovlen = 1};
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(LINUX_PACKET_DESCRIPTORS * sizeof(int))];
    } control;
    if (descriptor_count > 0) {
        memset(&control, 0, sizeof control);
        message.msg_control = control.bytes;
        message.msg_controllen = CMSG_SPACE(descriptor_count * sizeof(int));
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        header->cmsg_len = CMSG_LEN(descriptor_count * sizeof(int));
        memcpy(CMSG_DATA(header), descriptors, descriptor_count * sizeof(int));
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

ssize_t linux_receive_packet(int socket, void *bytes, size_t count, int *descriptors, int *descriptor_count) {
    struct iovec piece = {bytes, count};
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(LINUX_PACKET_DESCRIPTORS * sizeof(int))];
    } control;
    struct msghdr message = {
        .msg_iov = &piece, .msg_iovlen = 1, .msg_control = control.bytes, .msg_controllen = sizeof control};
    *descriptor_count = 0;
    ssize_t length = recvmsg(socket, &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    if (length < 0) return -1;
    for (struct cmsghdr *header = CMSG_FIRSTHDR(&message); header; header = CMSG_NXTHDR(&message, header)) {
        if (header->cmsg_level != SOL_SOCKET || header->cmsg_type != SCM_RIGHTS) continue;
        *descriptor_count = (int)((header->cmsg_len - CMSG_LEN(0)) / sizeof(int));
        memcpy(descriptors, CMSG_DATA(header), *descriptor_count * sizeof(int));
    }
    return length;
}

int linux_terminal(void) {
    int terminal = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
    int unlocked = 0;
    if (terminal < 0 || ioctl(terminal, TIOCSPTLCK, &unlocked) == 0) return terminal;
    int code = errno;
    close(terminal);
    errno = code;
    return -1;
}

int linux_terminal_end(int terminal) { return ioctl(terminal, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC); }

const char *linux_waiting_function(long call) {
    switch (call) {
#ifdef SYS_poll // Newer architectures lack these three.
    case SYS_poll: case SYS_select: return "poll_schedule_timeout";
    case SYS_epoll_wait:
#endif
    case SYS_epoll_pwait: case SYS_epoll_pwait2: return "ep_poll";
    case SYS_ppoll: case SYS_pselect6: return "poll_schedule_timeout";
    case SYS_accept: case SYS_accept4: return "inet_csk_accept";
    case SYS_wait4: case SYS_waitid: return "do_wait";
    case SYS_nanosleep: case SYS_clock_nanosleep: return "hrtimer_nanosleep";
    case SYS_futex: return "futex_wait";
    default: return NULL;
    }
}
