// Asks the kernel about the sockets of any process (sock_diag(7)).
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <linux/unix_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

// The loopback has this index in every network namespace.
enum { LOOPBACK_DEVICE = 1 };
// <netinet/tcp.h> names the states, but its `struct tcp_info` lacks the counters of bytes.
enum { STATE_TIME_WAIT = 6, STATE_LISTEN = 10 };

typedef void take_answer(const struct nlmsghdr *answer, void *context);

static int read_answers(int netlink, take_answer *take, void *context) {
    union {
        struct nlmsghdr header;
        char bytes[8192];
    } buffer;
    for (;;) {
        // The kernel has the next part ready when the previous call returns.
        ssize_t length = recv(netlink, &buffer, sizeof buffer, MSG_DONTWAIT);
        if (length < 0) return -1;
        for (struct nlmsghdr *answer = &buffer.header; NLMSG_OK(answer, length); answer = NLMSG_NEXT(answer, length)) {
            if (answer->nlmsg_type == NLMSG_ERROR || answer->nlmsg_type == NLMSG_DONE) {
                errno = -*(const int *)NLMSG_DATA(answer);
                return errno == 0 ? 0 : -1;
            }
            take(answer, context);
            if (!(answer->nlmsg_flags & NLM_F_MULTI)) return 0;
        }
    }
}

union query {
    struct inet_diag_req_v2 ip;
    struct unix_diag_req local;
};

static int ask(union query wanted, int flags, take_answer *take, void *context) {
    struct {
        struct nlmsghdr header;
        union query wanted;
    } request = {{.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | flags}, wanted};
    int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (netlink < 0) return -1;
    int result = send(netlink, &request, sizeof request, 0) < 0 ? -1 : read_answers(netlink, take, context);
    int code = errno;
    close(netlink);
    errno = code;
    return result;
}

// Fills in one end of the pair of addresses that identifies a socket.
static void set_end(const struct sockaddr *end, __be16 *port, __be32 address[4]) {
    if (end->sa_family == AF_INET) {
        const struct sockaddr_in *ipv4 = (const void *)end;
        *port = ipv4->sin_port;
        address[0] = ipv4->sin_addr.s_addr;
    } else {
        const struct sockaddr_in6 *ipv6 = (const void *)end;
        *port = ipv6->sin6_port;
        memcpy(address, &ipv6->sin6_addr, sizeof ipv6->sin6_addr);
    }
}

// Returns the device by which this machine reaches one of its own addresses.
static unsigned device_of(int family, const __be32 address[4]) {
    unsigned device = LOOPBACK_DEVICE;
    int is_loopback = address[0] == 0 || (family == AF_INET && ntohl(address[0]) >> 24 == IN_LOOPBACKNET);
    struct ifaddrs *all;
    if (is_loopback || getifaddrs(&all) != 0) return device;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
        if (!one->ifa_addr || one->ifa_addr->sa_family != family) continue;
        __be16 port;
        __be32 own[4] = {0};
        set_end(one->ifa_addr, &port, own);
        if (memcmp(own, address, sizeof own) == 0) device = if_nametoindex(one->ifa_name);
    }
    freeifaddrs(all);
    return device;
}

static void copy_message(const struct nlmsghdr *answer, void *message) {
    memcpy(message, NLMSG_DATA(answer), sizeof(struct inet_diag_msg));
}

// Finds the socket that would get a packet from `remote`. The kernel returns the listener if no connection matches.
static int find(const struct sockaddr *local, const struct sockaddr *remote, struct inet_diag_msg *found) {
    struct inet_diag_req_v2 wanted = {.sdiag_family = local->sa_family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u};
    set_end(local, &wanted.id.idiag_sport, wanted.id.idiag_src);
    if (remote) set_end(remote, &wanted.id.idiag_dport, wanted.id.idiag_dst);
    // A socket with SO_BINDTODEVICE matches only packets from its device, and all other sockets match any.
    wanted.id.idiag_if = device_of(local->sa_family, wanted.id.idiag_src);
    wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    return ask((union query){wanted}, 0, copy_message, found);
}

int linux_find_tcp_socket(const struct sockaddr *local, const struct sockaddr *remote, struct linux_tcp_socket *found) {
    struct inet_diag_msg message = {0};
    if (find(local, remote, &message) < 0) return -1;
    *found = (struct linux_tcp_socket){.inode = message.idiag_inode, .waiting = message.idiag_rqueue};
    return 0;
}

int linux_find_udp_socket(const struct sockaddr *source, const struct sockaddr *destination) {
    struct inet_diag_req_v2 wanted = {.sdiag_family = source->sa_family, .sdiag_protocol = IPPROTO_UDP, .idiag_states = ~0u};
    // For UDP the kernel reads the two ends as those of a packet, and not as those of a socket.
    set_end(source, &wanted.id.idiag_sport, wanted.id.idiag_src);
    set_end(destination, &wanted.id.idiag_dport, wanted.id.idiag_dst);
    wanted.id.idiag_if = device_of(destination->sa_family, wanted.id.idiag_dst);
    wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    return ask((union query){wanted}, 0, copy_message, &(struct inet_diag_msg){0});
}

int linux_tcp_user(const struct sockaddr *own, const struct sockaddr *other, uid_t *uid) {
    struct inet_diag_msg message = {0};
    if (find(own, other, &message) < 0) return -1;
    __be16 port;
    __be32 address[4];
    set_end(other, &port, address);
    // A socket that its process has closed has no inode, and would seem to be root's.
    if (message.idiag_inode == 0 || message.id.idiag_dport != port) {
        errno = ENOENT;
        return -1;
    }
    *uid = message.idiag_uid;
    return 0;
}

struct survey {
    struct linux_socket_use *sockets;
    size_t count;
    int protocol;
};

// Returns the entry of a socket that the kernel has listed, and marks it as found; NULL if it was not asked for.
static struct linux_socket_use *mark_found(const struct survey *survey, uint64_t inode) {
    for (struct linux_socket_use *use = survey->sockets; use < survey->sockets + survey->count; use++) {
        if (use->inode != inode) continue;
        use->protocol = survey->protocol;
        return use;
    }
    return NULL;
}

static void note_unix_use(const struct nlmsghdr *answer, void *survey) {
    const struct unix_diag_msg *message = NLMSG_DATA(answer);
    struct linux_socket_use *use = mark_found(survey, message->udiag_ino);
    if (!use) return;
    int length = (int)NLMSG_PAYLOAD(answer, sizeof *message);
    for (struct rtattr *part = (void *)(message + 1); RTA_OK(part, length); part = RTA_NEXT(part, length)) {
        if (part->rta_type == UNIX_DIAG_PEER) use->peer_inode = *(const uint32_t *)RTA_DATA(part);
    }
}

static void note_use(const struct nlmsghdr *answer, void *survey) {
    const struct inet_diag_msg *message = NLMSG_DATA(answer);
    struct linux_socket_use *use = mark_found(survey, message->idiag_inode);
    if (!use) return;
    if (memcmp(message->id.idiag_src, message->id.idiag_dst, sizeof message->id.idiag_src) == 0) {
        use->local_peer_port = ntohs(message->id.idiag_dport);
    }
    use->port = ntohs(message->id.idiag_sport);
    use->is_listener = message->idiag_state == STATE_LISTEN;
    use->waiting = message->idiag_rqueue;
    int length = (int)NLMSG_PAYLOAD(answer, sizeof *message);
    for (struct rtattr *part = (void *)(message + 1); RTA_OK(part, length); part = RTA_NEXT(part, length)) {
        if (part->rta_type != INET_DIAG_INFO) continue;
        struct tcp_info info = {0};
        memcpy(&info, RTA_DATA(part), RTA_PAYLOAD(part) < sizeof info ? RTA_PAYLOAD(part) : sizeof info);
        use->moved_bytes = info.tcpi_bytes_acked + message->idiag_wqueue + info.tcpi_bytes_received - message->idiag_rqueue;
    }
}

int linux_survey_sockets(int family, int protocol, struct linux_socket_use *sockets, size_t count) {
    if (family == AF_UNIX) {
        union query wanted = {.local = {.sdiag_family = AF_UNIX, .udiag_states = ~0u, .udiag_show = UDIAG_SHOW_PEER}};
        return ask(wanted, NLM_F_DUMP, note_unix_use, &(struct survey){sockets, count, AF_UNIX});
    }
    struct inet_diag_req_v2 wanted = {
        .sdiag_family = family,
        .sdiag_protocol = protocol,
        .idiag_ext = 1 << (INET_DIAG_INFO - 1),
        .idiag_states = ~(1u << STATE_TIME_WAIT),
    };
    return ask((union query){wanted}, NLM_F_DUMP, note_use, &(struct survey){sockets, count, protocol});
}

struct closed {
    uint16_t *ports;
    size_t count, capacity;
};

static void note_closed(const struct nlmsghdr *answer, void *context) {
    struct closed *closed = context;
    const struct inet_diag_msg *message = NLMSG_DATA(answer);
    if (closed->count == closed->capacity) return;
    uint16_t *pair = closed->ports + 2 * closed->count++;
    pair[0] = ntohs(message->id.idiag_sport);
    pair[1] = ntohs(message->id.idiag_dport);
}

int linux_closed_connections(int family, uint16_t *ports, size_t max_connections) {
    union query wanted = {{.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = 1u << STATE_TIME_WAIT}};
    struct closed closed = {ports, 0, max_connections};
    return ask(wanted, NLM_F_DUMP, note_closed, &closed) < 0 ? -1 : (int)closed.count;
}
