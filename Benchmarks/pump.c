// The load of the comparisons with NATS and Redis. It knows no protocol, so all programs get the same client.
//
//     pump ROUNDS SOCKET BYTES GOAL... < FILE
//
// Divides FILE into ROUNDS equal parts. Each round sends one part to SOCKET, and ends when each GOAL has BYTES more: a socket
// has received that many, or a file has reached that size. SOCKET and each GOAL are inherited descriptors, and SOCKET may be a
// GOAL too. For each round, prints the seconds that have passed, and those of its own processor time.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "measuring.h"

enum { BYTES_AT_ONCE = 1 << 20, FILE_POLL_MS = 1 };

static struct stat status_of(int descriptor) {
    struct stat status;
    check(fstat(descriptor, &status) == 0, "fstat");
    return status;
}

// Returns how many bytes have arrived. With MSG_TRUNC, the kernel drops them without a copy.
static long discard(struct pollfd socket) {
    if (!(socket.revents & ~POLLOUT)) return 0;
    long count = recv(socket.fd, NULL, BYTES_AT_ONCE, MSG_TRUNC);
    if (count == 0) errno = ECONNRESET;
    check(count > 0, "recv");
    return count;
}

int main(int argc, char **argv) {
    if (argc < 5) return 2;
    int rounds = atoi(argv[1]), count = argc - 4, goals[count], is_sender_a_goal = 0;
    long bytes_per_round = atol(argv[3]), received[count];
    struct pollfd sockets[count + 1], *sender = &sockets[count];
    sender->fd = atoi(argv[2]);
    for (int i = 0; i < count; i++) {
        goals[i] = atoi(argv[4 + i]);
        received[i] = 0;
        sockets[i] = (struct pollfd){.fd = S_ISSOCK(status_of(goals[i]).st_mode) ? goals[i] : -1, .events = POLLIN};
        if (goals[i] == sender->fd) is_sender_a_goal = 1;
    }
    check(fcntl(sender->fd, F_SETFL, O_NONBLOCK) == 0, "fcntl");
    off_t sent = 0, part = status_of(0).st_size / rounds;
    for (int round = 1; round <= rounds; round++) {
        off_t end = round * part;
        long wanted = round * bytes_per_round;
        sender->events = POLLIN | POLLOUT;
        double start = seconds(CLOCK_MONOTONIC), used = seconds(CLOCK_PROCESS_CPUTIME_ID);
        for (int done = 0; done < count;) {
            check(poll(sockets, count + 1, sent < end ? -1 : FILE_POLL_MS) >= 0, "poll");
            if (!is_sender_a_goal) discard(*sender);
            for (int i = 0; i < count; i++) received[i] += discard(sockets[i]);
            if (sender->revents & POLLOUT) {
                size_t bytes = end - sent < BYTES_AT_ONCE ? end - sent : BYTES_AT_ONCE;
                check(sendfile(sender->fd, 0, &sent, bytes) > 0 || errno == EAGAIN, "sendfile");
            }
            if (sent < end) continue;
            sender->events = POLLIN;
            while (done < count && (sockets[done].fd < 0 ? status_of(goals[done]).st_size : received[done]) >= wanted) done++;
        }
        printf("%.9f %.9f\n", seconds(CLOCK_MONOTONIC) - start, seconds(CLOCK_PROCESS_CPUTIME_ID) - used);
    }
}
