// Reads the datagrams of a suspended call from the caller's memory, and sends datagrams in its name.
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>

const int LINUX_UDP_SEGMENT = UDP_SEGMENT;

static int fail(int code) {
    errno = code;
    return -1;
}

// Reads pieces of a process's memory into one buffer: 0, or -1 and errno.
static int gather(pid_t process, const struct iovec *pieces, size_t count, void *buffer, size_t total) {
    struct iovec whole = {buffer, total};
    if (total == 0 || process_vm_readv(process, &whole, 1, pieces, count, 0) == (ssize_t)total) return 0;
    for (char *rest = buffer; count > 0; rest += pieces->iov_len, pieces++, count--) {
        ssize_t length = linux_read_memory(process, (uintptr_t)pieces->iov_base, rest, pieces->iov_len);
        if (length != (ssize_t)pieces->iov_len) return length < 0 ? -1 : fail(EFAULT);
    }
    return 0;
}

static int fetch(pid_t process, const void *place, void *buffer, size_t bytes) {
    return gather(process, &(struct iovec){(void *)place, bytes}, 1, buffer, bytes);
}

int linux_control_message(const struct linux_datagram *datagram, int level, int type, void *value, size_t bytes) {
    struct msghdr message = {.msg_control = (void *)datagram->control, .msg_controllen = datagram->control_bytes};
    int is_found = 0;
    for (struct cmsghdr *header = CMSG_FIRSTHDR(&message); header; header = CMSG_NXTHDR(&message, header)) {
        size_t room = (size_t)((char *)message.msg_control + message.msg_controllen - (char *)header);
        if (header->cmsg_len < CMSG_LEN(0) || header->cmsg_len > room) break;
        if (header->cmsg_level != level || header->cmsg_type != type) continue;
        size_t length = header->cmsg_len - CMSG_LEN(0);
        memcpy(value, CMSG_DATA(header), length < bytes ? length : bytes);
        is_found = 1;
    }
    return is_found;
}

int linux_datagram_count(const struct linux_call *call) {
    if (call->number != __NR_sendmmsg) return 1;
    return (unsigned)call->arguments[2] < IOV_MAX ? (int)call->arguments[2] : IOV_MAX;
}

int linux_read_datagram(const struct linux_call *call, int index, void *buffer, struct linux_datagram *datagram) {
    const uint64_t *arguments = call->arguments;
    void *place = (void *)(uintptr_t)arguments[1];
    // The control messages, the address and the payload are read with one call, in this order.
    struct iovec pieces[2 + LINUX_DATAGRAM_PIECES];
    struct msghdr message = {.msg_iovlen = 1};
    *datagram = (struct linux_datagram){0};
    pieces[2] = (struct iovec){place, arguments[2]};
    switch (call->number) {
    case __NR_sendto:
        datagram->flags = (int)arguments[3];
        message.msg_name = (void *)(uintptr_t)arguments[4];
        message.msg_namelen = (socklen_t)arguments[5];
        break;
    case __NR_writev:
        if (!place && arguments[2] > 0) return fail(EFAULT);
        message.msg_iov = place;
        message.msg_iovlen = arguments[2];
        break;
    case __NR_sendmsg:
    case __NR_sendmmsg:
        datagram->flags = (int)arguments[call->number == __NR_sendmsg ? 2 : 3];
        if (fetch(call->thread, (struct mmsghdr *)place + index, &message, sizeof message) != 0) return -1;
        if (!message.msg_iov) message.msg_iovlen = 0;
        break;
    }
    if (message.msg_iovlen > LINUX_DATAGRAM_PIECES || message.msg_controllen > LINUX_DATAGRAM_CONTROL_BYTES) {
        return fail(EMSGSIZE);
    }
    if (message.msg_iov && fetch(call->thread, message.msg_iov, pieces + 2, message.msg_iovlen * sizeof *pieces) != 0) {
        return -1;
    }
    size_t address_bytes = message.msg_name ? message.msg_namelen : 0;
    if (address_bytes > sizeof datagram->address) address_bytes = sizeof datagram->address;
    pieces[0] = (struct iovec){message.msg_control, message.msg_controllen};
    pieces[1] = (struct iovec){message.msg_name, address_bytes};
    for (size_t piece = 2; piece < 2 + message.msg_iovlen; piece++) {
        if (pieces[piece].iov_len > UINT16_MAX - datagram->payload_bytes) return fail(EMSGSIZE);
        datagram->payload_bytes += pieces[piece].iov_len;
    }
    size_t head = message.msg_controllen + address_bytes;
    if (gather(call->thread, pieces, 2 + message.msg_iovlen, buffer, head + datagram->payload_bytes) != 0) return -1;
    datagram->control = buffer;
    datagram->control_bytes = message.msg_controllen;
    memcpy(&datagram->address, (char *)buffer + message.msg_controllen, address_bytes);
    datagram->address_bytes = (socklen_t)address_bytes;
    datagram->payload = (char *)buffer + head;
    return 0;
}

int linux_is_batch(const struct linux_call *call) { return call->number == __NR_sendmmsg; }

int linux_note_sent_bytes(const struct linux_call *call, int index, unsigned bytes) {
    uint64_t place = call->arguments[1] + index * sizeof(struct mmsghdr) + offsetof(struct mmsghdr, msg_len);
    return linux_write_memory(call->thread, place, &bytes, sizeof bytes) < 0 ? -1 : 0;
}

// Writes the control message that chooses a datagram's source address.
static void write_source(struct cmsghdr *header, const struct sockaddr *source) {
    if (source->sa_family == AF_INET) {
        struct in_pktinfo origin = {.ipi_spec_dst = ((const struct sockaddr_in *)source)->sin_addr};
        *header = (struct cmsghdr){CMSG_LEN(sizeof origin), IPPROTO_IP, IP_PKTINFO};
        memcpy(CMSG_DATA(header), &origin, sizeof origin);
    } else {
        struct in6_pktinfo origin = {.ipi6_addr = ((const struct sockaddr_in6 *)source)->sin6_addr};
        *header = (struct cmsghdr){CMSG_LEN(sizeof origin), IPPROTO_IPV6, IPV6_PKTINFO};
        memcpy(CMSG_DATA(header), &origin, sizeof origin);
    }
}

ssize_t linux_send_datagram(int socket, const struct linux_datagram *datagram, const struct sockaddr *source) {
    struct iovec piece = {(void *)datagram->payload, datagram->payload_bytes};
    struct msghdr message = {
        .msg_name = datagram->address_bytes > 0 ? (void *)&datagram->address : NULL,
        .msg_namelen = datagram->address_bytes,
        .msg_iov = &piece,
        .msg_iovlen = 1,
        .msg_control = (void *)datagram->control,
        .msg_controllen = datagram->control_bytes,
    };
    _Alignas(struct cmsghdr) char control[LINUX_DATAGRAM_CONTROL_BYTES + CMSG_SPACE(sizeof(struct in6_pktinfo))];
    if (source) {
        // The source goes behind the sender's own control messages, because the last one of a kind counts.
        size_t used = 0;
        for (struct cmsghdr *header = CMSG_FIRSTHDR(&message); header; header = CMSG_NXTHDR(&message, header)) {
            if (header->cmsg_len < CMSG_LEN(0) || header->cmsg_len > datagram->control_bytes - used) return fail(EINVAL);
            memcpy(control + used, header, header->cmsg_len);
            used += CMSG_ALIGN(header->cmsg_len);
        }
        struct cmsghdr *last = (struct cmsghdr *)(control + used);
        write_source(last, source);
        message.msg_control = control;
        message.msg_controllen = used + last->cmsg_len;
    }
    return sendmsg(socket, &message, datagram->flags | MSG_DONTWAIT | MSG_NOSIGNAL);
}
