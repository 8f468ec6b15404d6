#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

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

int linux_find_tcp_socket(const struct sockaddr *local, const struct sockaddr *remote, struct linux_tcp_socket *found) {
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 wanted;
    } request = {
        .header = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        .wanted = {.sdiag_family = local->sa_family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u},
    };
    set_end(local, &request.wanted.id.idiag_sport, request.wanted.id.idiag_src);
    if (remote) set_end(remote, &request.wanted.id.idiag_dport, request.wanted.id.idiag_dst);
    memset(request.wanted.id.idiag_cookie, 0xFF, sizeof request.wanted.id.idiag_cookie); // INET_DIAG_NOCOOKIE

    union {
        struct nlmsghdr header;
        char bytes[4096];
    } answer;
    int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (netlink < 0) return -1;
    // The kernel answers before send returns.
    ssize_t length = send(netlink, &request, sizeof request, 0);
    if (length >= 0) length = recv(netlink, &answer, sizeof answer, MSG_DONTWAIT);
    int code = errno;
    close(netlink);
    errno = code;
    if (length < 0) return -1;
    if (answer.header.nlmsg_type == NLMSG_ERROR) {
        errno = -((struct nlmsgerr *)NLMSG_DATA(&answer.header))->error;
        return -1;
    }
    const struct inet_diag_msg *message = NLMSG_DATA(&answer.header);
    *found = (struct linux_tcp_socket){.inode = message->idiag_inode, .waiting = message->idiag_rqueue};
    return 0;
}
