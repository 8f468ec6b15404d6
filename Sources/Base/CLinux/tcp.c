// Asks the kernel about the sockets of any process (sock_diag(7)).
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

static int read_answer(int netlink, struct inet_diag_msg *found) {
    union {
        struct nlmsghdr header;
        char bytes[8192];
    } buffer;
    // The kernel has its answer ready when `send` returns.
    if (recv(netlink, &buffer, sizeof buffer, MSG_DONTWAIT) < 0) return -1;
    if (buffer.header.nlmsg_type == NLMSG_ERROR) {
        errno = -*(const int *)NLMSG_DATA(&buffer.header);
        return -1;
    }
    memcpy(found, NLMSG_DATA(&buffer.header), sizeof *found);
    return 0;
}

static int ask(struct inet_diag_req_v2 wanted, struct inet_diag_msg *found) {
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 wanted;
    } request = {{.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST}, wanted};
    int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (netlink < 0) return -1;
    int result = send(netlink, &request, sizeof request, 0) < 0 ? -1 : read_answer(netlink, found);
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
    unsigned device = LINUX_LOOPBACK_DEVICE;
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

// Finds the socket that would get a packet from `remote`. The kernel returns the listener if no connection matches.
static int find(const struct sockaddr *local, const struct sockaddr *remote, struct inet_diag_msg *found) {
    struct inet_diag_req_v2 wanted = {.sdiag_family = local->sa_family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u};
    set_end(local, &wanted.id.idiag_sport, wanted.id.idiag_src);
    if (remote) set_end(remote, &wanted.id.idiag_dport, wanted.id.idiag_dst);
    // A socket with SO_BINDTODEVICE matches only packets from its device, and all other sockets match any.
    wanted.id.idiag_if = device_of(local->sa_family, wanted.id.idiag_src);
    wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    if (ask(wanted, found) == 0) return 0;
    if (errno != ENOENT || wanted.id.idiag_if == LINUX_LOOPBACK_DEVICE) return -1;
    // A sealed socket is tied to the loopback, whatever its address.
    wanted.id.idiag_if = LINUX_LOOPBACK_DEVICE;
    return ask(wanted, found);
}

int linux_find_tcp_socket(const struct sockaddr *local, const struct sockaddr *remote, struct linux_tcp_socket *found) {
    struct inet_diag_msg message = {0};
    if (find(local, remote, &message) < 0) return -1;
    *found = (struct linux_tcp_socket){.inode = message.idiag_inode, .waiting = message.idiag_rqueue, .device = message.id.idiag_if};
    return 0;
}

int linux_find_udp_socket(const struct sockaddr *source, const struct sockaddr *destination) {
    struct inet_diag_req_v2 wanted = {.sdiag_family = source->sa_family, .sdiag_protocol = IPPROTO_UDP, .idiag_states = ~0u};
    // For UDP the kernel reads the two ends as those of a packet, and not as those of a socket.
    set_end(source, &wanted.id.idiag_sport, wanted.id.idiag_src);
    set_end(destination, &wanted.id.idiag_dport, wanted.id.idiag_dst);
    wanted.id.idiag_if = device_of(destination->sa_family, wanted.id.idiag_dst);
    wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    return ask(wanted, &(struct inet_diag_msg){0});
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
