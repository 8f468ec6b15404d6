#define _GNU_SOURCE
#include "CLinux.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int linux_epoll_wait_exactly(int epoll, struct epoll_event *events, int capacity, const struct timespec *timeout) {
    return (int)syscall(SYS_epoll_pwait2, epoll, events, capacity, timeout, NULL, (size_t)0);
}

int linux_open_process(pid_t pid) {
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

int linux_signal_process(int process, int signal) {
    return (int)syscall(SYS_pidfd_send_signal, process, signal, NULL, 0);
}

int linux_wait_for_process(int process, siginfo_t *info, int options) {
    // The number 3 is the constant P_PIDFD, which glibc does not declare before version 2.36. We cannot take the
    // constant from the kernel's <linux/wait.h>, because that header conflicts with <sys/wait.h>.
    const idtype_t by_pidfd = (idtype_t)3;
    return waitid(by_pidfd, (id_t)process, info, options);
}

int linux_accept_nonblocking(int listener) {
    return accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

int linux_actual_own_address(int socket, struct sockaddr *address, socklen_t *length) {
    return (int)syscall(SYS_getsockname, socket, address, length, LINUX_UNTRANSLATED);
}

int linux_actual_peer_address(int socket, struct sockaddr *address, socklen_t *length) {
    return (int)syscall(SYS_getpeername, socket, address, length, LINUX_UNTRANSLATED);
}

int linux_peer_credentials(int socket, pid_t *pid, uid_t *uid) {
    struct ucred credentials;
    socklen_t length = sizeof credentials;
    if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &credentials, &length) != 0) return -1;
    *pid = credentials.pid;
    *uid = credentials.uid;
    return 0;
}

int linux_unacknowledged_bytes(int socket) {
    int count;
    return ioctl(socket, SIOCOUTQ, &count) == 0 ? count : -1;
}

ssize_t linux_random(void *bytes, size_t count) {
    return getrandom(bytes, count, 0);
}

const char *linux_error_name(int code) {
    return strerrorname_np(code);
}

const char *linux_error_description(int code) {
    return strerrordesc_np(code);
}

char **linux_environment(void) {
    return environ;
}

int linux_collapse_start(int file, off_t bytes) {
    return fallocate(file, FALLOC_FL_COLLAPSE_RANGE, 0, bytes);
}

int linux_release_range(int file, off_t start, off_t bytes) {
    return fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, start, bytes);
}

off_t linux_next_data(int file, off_t offset) {
    return lseek(file, offset, SEEK_DATA);
}

ssize_t linux_copy_range(int source, off_t offset, int target, size_t bytes) {
    return copy_file_range(source, &offset, target, NULL, bytes, 0);
}

int linux_open_unnamed(const char *folder) { return open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600); }

int linux_sync_file_system(int file) { return syncfs(file); }

ssize_t linux_send_file(int source, int target, size_t bytes) {
    return sendfile(target, source, NULL, bytes);
}

int64_t linux_birth_milliseconds(const char *path) {
    struct statx status;
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &status) != 0) return -1;
    if (!(status.stx_mask & STATX_BTIME)) return -1;
    return status.stx_btime.tv_sec * 1000 + status.stx_btime.tv_nsec / 1000000;
}
