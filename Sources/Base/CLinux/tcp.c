#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

/// Copies the port and the address as sock_diag expects them.
static void take(const struct sockaddr *from, __be16 *port, __be32 *address) {
    if (from->sa_family == AF_INET) {
        const struct sockaddr_in *four = (const struct sockaddr_in *)from;
        *port = four->sin_port;
        memcpy(address, &four->sin_addr, sizeof four->sin_addr);
    } else {
        const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)from;
        *port = six->sin6_port;
        memcpy(address, &six->sin6_addr, sizeof six->sin6_addr);
    }
}

static int ask(int channel, const struct sockaddr *own, const struct sockaddr *other, uid_t *uid) {
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } question = {
        .head = {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = (__u8)own->sa_family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U},
    };
    take(own, &question.body.id.idiag_sport, question.body.id.idiag_src);
    take(other, &question.body.id.idiag_dport, question.body.id.idiag_dst);
    question.body.id.idiag_cookie[0] = question.body.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    if (send(channel, &question, sizeof question, 0) < 0) return -1;

    union {
        struct nlmsghdr head;
        char bytes[4096];
    } answer;
    // The kernel has answered when `send` returns.
    ssize_t count = recv(channel, &answer, sizeof answer, MSG_DONTWAIT);
    if (count < 0) return -1;
    if (!NLMSG_OK(&answer.head, (size_t)count)) {
        errno = EBADMSG;
        return -1;
    }
    if (answer.head.nlmsg_type == NLMSG_ERROR) {
        errno = -((const struct nlmsgerr *)NLMSG_DATA(&answer.head))->error;
        return -1;
    }
    const struct inet_diag_msg *found = NLMSG_DATA(&answer.head);
    // A socket that its process has closed has no inode, and would seem to be root's. Instead of a connection that is
    // gone the kernel finds a listener.
    if (found->idiag_inode == 0 || found->id.idiag_dport != question.body.id.idiag_dport) {
        errno = ENOENT;
        return -1;
    }
    *uid = found->idiag_uid;
    return 0;
}

int linux_tcp_user(const struct sockaddr *own, const struct sockaddr *other, uid_t *uid) {
    int channel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (channel < 0) return -1;
    int result = ask(channel, own, other, uid);
    int error = errno;
    close(channel);
    errno = error;
    return result;
}
