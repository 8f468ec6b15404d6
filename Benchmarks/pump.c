// The load of the comparison with NATS. It knows no protocol, so both programs get the same client.
//
//     pump SOCKET BYTES GOAL... < FILE
//
// Sends FILE to SOCKET, and ends when each GOAL has BYTES: a socket has received that many, or a file has that size.
// SOCKET and each GOAL are inherited descriptors. Prints the seconds that have passed, and those of its own processor time.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

enum { BYTES_AT_ONCE = 1 << 20, FILE_POLL_MS = 1 };

static void check(int succeeded, const char *what) {
    if (succeeded) return;
    perror(what);
    exit(1);
}

static double seconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec * 1e-9;
}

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
    if (argc < 4) return 2;
    int count = argc - 3, goals[count];
    long wanted = atol(argv[2]), received[count];
    struct pollfd sockets[count + 1], *sender = &sockets[count];
    for (int i = 0; i < count; i++) {
        goals[i] = atoi(argv[3 + i]);
        received[i] = 0;
        sockets[i] = (struct pollfd){.fd = S_ISSOCK(status_of(goals[i]).st_mode) ? goals[i] : -1, .events = POLLIN};
    }
    *sender = (struct pollfd){.fd = atoi(argv[1]), .events = POLLIN | POLLOUT};
    check(fcntl(sender->fd, F_SETFL, O_NONBLOCK) == 0, "fcntl");
    off_t sent = 0, size = status_of(0).st_size;
    double start = seconds(CLOCK_MONOTONIC);
    for (int done = 0; done < count;) {
        check(poll(sockets, count + 1, sent < size ? -1 : FILE_POLL_MS) >= 0, "poll");
        discard(*sender);
        for (int i = 0; i < count; i++) received[i] += discard(sockets[i]);
        if (sender->revents & POLLOUT) check(sendfile(sender->fd, 0, &sent, BYTES_AT_ONCE) > 0 || errno == EAGAIN, "sendfile");
        if (sent < size) continue;
        sender->events = POLLIN;
        while (done < count && (sockets[done].fd < 0 ? status_of(goals[done]).st_size : received[done]) >= wanted) done++;
    }
    printf("%f %f\n", seconds(CLOCK_MONOTONIC) - start, seconds(CLOCK_PROCESS_CPUTIME_ID));
}
