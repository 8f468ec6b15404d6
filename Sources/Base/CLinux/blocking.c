// Finds out whether a call would also wait without the filter. Only then may a signal interrupt it (signal(7)).
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

// Returns whether an argument is a blocking descriptor for which `waits` is true. One that cannot be inspected counts as
// such, because repeating a real wait could hang the program.
static int blocks_on(const struct linux_call *call, int argument, int (*waits)(int descriptor)) {
    int process = linux_open_thread(call->thread);
    if (process < 0) return 1;
    int descriptor = linux_take_descriptor(process, (int)call->arguments[argument]), code = errno;
    close(process);
    if (descriptor < 0) return code != EBADF;
    int blocks = !(fcntl(descriptor, F_GETFL) & O_NONBLOCK) && waits(descriptor);
    close(descriptor);
    return blocks;
}

static int is_empty(int descriptor) { return poll(&(struct pollfd){descriptor, POLLIN}, 1, 0) == 0; }

static int is_full(int descriptor) { return poll(&(struct pollfd){descriptor, POLLOUT}, 1, 0) == 0; }

static int is_unix(int socket) {
    int family = 0;
    return getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){sizeof family}) == 0 && family == AF_UNIX;
}

// A Unix datagram waits for room at its receiver, which poll(2) shows only for a connected socket.
static int may_lack_room(int socket) { return is_unix(socket) || is_full(socket); }

// Returns whether the Unix socket that a `sendto` names is known to take another datagram.
static int has_room_at_address(const struct linux_call *call) {
    struct sockaddr_un address = {0};
    socklen_t length = (socklen_t)call->arguments[5];
    if (length >= sizeof address) length = sizeof address - 1;
    if (linux_read_memory(call->thread, call->arguments[4], &address, length) < 0 || address.sun_family != AF_UNIX) return 0;
    if (address.sun_path[0] != '/' && address.sun_path[0] != 0) {
        struct sockaddr_un relative = address;
        snprintf(address.sun_path, sizeof address.sun_path, "/proc/%d/cwd/%s", call->thread, relative.sun_path);
        length = sizeof address;
    }
    int probe = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (probe < 0) return 0;
    int has_room = connect(probe, (struct sockaddr *)&address, length) == 0 && !is_full(probe);
    close(probe);
    return has_room;
}

static int is_full_listener(const struct nlmsghdr *message) {
    int length = (int)NLMSG_PAYLOAD(message, sizeof(struct unix_diag_msg));
    struct rtattr *field = (void *)((struct unix_diag_msg *)NLMSG_DATA(message) + 1);
    for (; RTA_OK(field, length); field = RTA_NEXT(field, length)) {
        // For a listener, the two queues are the waiting connections and the backlog.
        const struct unix_diag_rqlen *queues = RTA_DATA(field);
        if (field->rta_type == UNIX_DIAG_RQLEN) return queues->udiag_rqueue > queues->udiag_wqueue;
    }
    return 0;
}

// Returns whether any Unix listener takes no more connections (sock_diag(7)). The dialling socket does not show its wait.
static int has_full_unix_listener(void) {
    struct {
        struct nlmsghdr header;
        struct unix_diag_req wanted;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.sdiag_family = AF_UNIX, .udiag_states = 1 << TCP_LISTEN, .udiag_show = UDIAG_SHOW_RQLEN},
    };
    union {
        struct nlmsghdr header;
        char bytes[8192];
    } buffer;
    int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG), found = 0;
    if (netlink < 0) return 0;
    send(netlink, &request, sizeof request, 0);
    for (int length; (length = (int)recv(netlink, &buffer, sizeof buffer, MSG_DONTWAIT)) > 0;) {
        for (struct nlmsghdr *one = &buffer.header; NLMSG_OK(one, length); one = NLMSG_NEXT(one, length)) {
            if (one->nlmsg_type == SOCK_DIAG_BY_FAMILY && is_full_listener(one)) found = 1;
        }
    }
    close(netlink);
    return found;
}

// A TCP socket takes no data during its handshake.
static int is_connecting(int socket) { return is_unix(socket) ? has_full_unix_listener() : is_full(socket); }

static int opens_fifo(const struct linux_call *call) {
    struct linux_opening opening;
    char name[PATH_MAX], path[PATH_MAX + 48];
    if (linux_read_opening(call, &opening, name, sizeof name) != 0) return 0;
    if (name[0] == '/') snprintf(path, sizeof path, "/proc/%d/root%s", call->thread, name);
    else if (opening.folder == AT_FDCWD) snprintf(path, sizeof path, "/proc/%d/cwd/%s", call->thread, name);
    else snprintf(path, sizeof path, "/proc/%d/fd/%d/%s", call->thread, opening.folder, name);
    struct stat status;
    return stat(path, &status) == 0 && S_ISFIFO(status.st_mode);
}

int linux_call_blocks(const struct linux_call *call) {
    const uint64_t *arguments = call->arguments;
    switch (call->number) {
    case __NR_connect: return blocks_on(call, 0, is_connecting);
    case __NR_write:
    case __NR_writev:
    case __NR_pwritev2: return blocks_on(call, 0, is_full);
    case __NR_sendto:
        return !(arguments[3] & MSG_DONTWAIT) && blocks_on(call, 0, has_room_at_address(call) ? is_full : may_lack_room);
    case __NR_sendmmsg: return !(arguments[3] & MSG_DONTWAIT) && blocks_on(call, 0, may_lack_room);
    case __NR_sendmsg: return !(arguments[2] & MSG_DONTWAIT) && blocks_on(call, 0, may_lack_room);
    case __NR_sendfile: return blocks_on(call, 0, is_full) || blocks_on(call, 1, is_empty);
    case __NR_splice: return blocks_on(call, 2, is_full) || blocks_on(call, 0, is_empty);
    default: return linux_effect_on_files(call) == LINUX_FILE_OPEN && opens_fifo(call);
    }
}

static int is_stream_socket(int descriptor) {
    int type = 0;
    return getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type}) == 0 && type == SOCK_STREAM;
}

static int is_socket_or_terminal(int descriptor) { return is_stream_socket(descriptor) || isatty(descriptor); }

static int is_stream(int descriptor) {
    struct stat status;
    return (fstat(descriptor, &status) == 0 && S_ISFIFO(status.st_mode)) || is_socket_or_terminal(descriptor);
}

static int is_full_socket_or_terminal(int descriptor) { return is_socket_or_terminal(descriptor) && is_full(descriptor); }

static int has_more_bytes(pid_t thread, uint64_t vector, uint64_t count, uint64_t bytes) {
    uint64_t sum = 0;
    struct iovec part;
    for (uint64_t index = 0; index < count && index < IOV_MAX && sum <= bytes; index++) {
        if (linux_read_memory(thread, vector + index * sizeof part, &part, sizeof part) < 0) return 0;
        sum += part.iov_len;
    }
    return sum > bytes;
}

// Returns whether a call is a write of more than these bytes, without MSG_DONTWAIT.
static int writes_more(const struct linux_call *call, uint64_t bytes) {
    const uint64_t *arguments = call->arguments;
    struct msghdr message = {0};
    switch (call->number) {
    case __NR_write: return arguments[2] > bytes;
    case __NR_sendto: return !(arguments[3] & MSG_DONTWAIT) && arguments[2] > bytes;
    // This call also returns early at the end of its file, but it has not waited for room then.
    case __NR_sendfile: return arguments[3] > bytes && blocks_on(call, 0, is_full);
    case __NR_pwritev2:
    case __NR_writev: return has_more_bytes(call->thread, arguments[1], arguments[2], bytes);
    case __NR_sendmsg:
        if (arguments[2] & MSG_DONTWAIT || linux_read_memory(call->thread, arguments[1], &message, sizeof message) < 0) return 0;
        return has_more_bytes(call->thread, (uintptr_t)message.msg_iov, message.msg_iovlen, bytes);
    default: return 0;
    }
}

// Returns whether a call is a read with MSG_WAITALL of more than these bytes. A signal ends it early, like a write.
static int awaits_more(const struct linux_call *call, uint64_t bytes) {
    const uint64_t *arguments = call->arguments;
    struct msghdr message = {0};
    if (call->number == __NR_recvfrom) return arguments[3] & MSG_WAITALL && arguments[2] > bytes;
    return call->number == __NR_recvmsg && arguments[2] & MSG_WAITALL &&
           linux_read_memory(call->thread, arguments[1], &message, sizeof message) >= 0 &&
           has_more_bytes(call->thread, (uintptr_t)message.msg_iov, message.msg_iovlen, bytes);
}

int linux_write_ended_early(const struct linux_call *call, uint64_t written) {
    return (writes_more(call, written) || awaits_more(call, written)) && blocks_on(call, 0, is_stream);
}

int linux_stop_may_shorten_write(const struct linux_call *call) {
    // A pipe takes up to PIPE_BUF bytes whole (pipe(7)), and a socket or terminal splits so few only when it is full.
    return linux_write_ended_early(call, PIPE_BUF) || (writes_more(call, 1) && blocks_on(call, 0, is_full_socket_or_terminal));
}
