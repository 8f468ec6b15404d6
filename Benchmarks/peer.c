// A node that measures its connections to another one. It listens on PORT; each connection begins with a line:
//
//     GET /echo, GET /sink    WebSocket: answers each message with one of the same size, or drops all and answers the end
//     sink                    drops all bytes, and answers the end
//     measure WHAT PORT COUNT measures the node at PORT, and answers with the seconds that it took
//
// WHAT is `messages`, `megabytes`, `datagrams`, `batches` (datagrams from sendmmsg), or one of those whose median is told:
// `echoes` (messages there and back, one at a time), `sendmsg-echoes` (the same, written with sendmsg), `slow-echoes`
// (the same, with a pause before each), `datagram-echoes` and `connects`.
// The messages are JSON text of MESSAGE bytes with their frame's header.
//
// It also takes datagrams on PORT, and answers those of the type ASK with the number of the others since the last answer.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { MESSAGE = 100, AT_ONCE = 1 << 16, DATAGRAMS_AT_ONCE = 64, PAUSE_MICROSECONDS = 150 };

static void check(int succeeded, const char *what) {
    if (succeeded) return;
    perror(what);
    exit(1);
}

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec * 1e-9;
}

static void write_all(int socket, const char *bytes, size_t count) {
    for (ssize_t sent; count > 0; bytes += sent, count -= sent)
        check((sent = send(socket, bytes, count, MSG_NOSIGNAL)) > 0, "send");
}

// Reads `count` bytes; returns 0 at the end of the connection.
static int read_all(int socket, char *bytes, size_t count) {
    for (ssize_t received; count > 0; bytes += received, count -= received)
        if ((received = recv(socket, bytes, count, 0)) <= 0) return 0;
    return 1;
}

// Reads up to the first `end`, byte by byte so that nothing behind it is lost.
static int read_until(int socket, const char *end, char *text, size_t size) {
    for (size_t length = 0; length + 1 < size; text[length] = 0)
        if (read_all(socket, text + length++, 1) == 0) return 0;
        else if (length >= strlen(end) && memcmp(text + length - strlen(end), end, strlen(end)) == 0) {
            text[length] = 0;
            return 1;
        }
    return 0;
}

// Fills in a text message of MESSAGE bytes. That of a client is masked, with zeros.
static void make_message(char *frame, int is_client) {
    int header = is_client ? 6 : 2;
    memset(frame, 'x', MESSAGE);
    memcpy(frame, is_client ? "\x81\x80\0\0\0\0" : "\x81\0", header);
    frame[1] |= MESSAGE - header;
    static const char start[] = "{\"type\":\"NUMBER\",\"data\":\"";
    memcpy(frame + header, start, sizeof start - 1);
    memcpy(frame + MESSAGE - 2, "\"}", 2);
}

static struct sockaddr_in address_of(int port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int dial(int port, const char *greeting) {
    int link = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
    struct sockaddr_in name = address_of(port);
    check(connect(link, (void *)&name, sizeof name) == 0, "connect");
    setsockopt(link, IPPROTO_TCP, 1 /* TCP_NODELAY */, &yes, sizeof yes);
    write_all(link, greeting, strlen(greeting));
    return link;
}

static int open_websocket(int port, const char *path) {
    char text[512];
    snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
             "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n", path);
    int link = dial(port, text);
    check(read_until(link, "\r\n\r\n", text, sizeof text), "upgrade");
    return link;
}

// Sends the same bytes again and again, until `count` are sent and the receiver has confirmed the end.
static double measure_flood(int link, const char *bytes, size_t size, size_t count) {
    char answer;
    double start = now();
    for (size_t left = count; left > 0;) {
        size_t piece = left < size ? left : size;
        write_all(link, bytes, piece);
        left -= piece;
    }
    shutdown(link, SHUT_WR);
    check(read_all(link, &answer, 1), "confirmation");
    double seconds = now() - start;
    close(link);
    return seconds;
}

static int by_size(const void *one, const void *other) {
    double difference = *(double *)one - *(double *)other;
    return (difference > 0) - (difference < 0);
}

static double median(double *seconds, long count) {
    qsort(seconds, count, sizeof *seconds, by_size);
    double middle = seconds[count / 2];
    free(seconds);
    return middle;
}

static double measure_echoes(int port, long count, int uses_sendmsg, int pauses) {
    char message[MESSAGE], answer[MESSAGE];
    double *seconds = calloc(count, sizeof *seconds);
    make_message(message, 1);
    int link = open_websocket(port, "/echo");
    for (long i = 0; i < count; i++) {
        if (pauses) usleep(PAUSE_MICROSECONDS);
        double start = now();
        struct msghdr whole = {.msg_iov = &(struct iovec){message, MESSAGE}, .msg_iovlen = 1};
        if (uses_sendmsg) check(sendmsg(link, &whole, MSG_NOSIGNAL) == MESSAGE, "sendmsg");
        else write_all(link, message, MESSAGE);
        check(read_all(link, answer, MESSAGE), "echo");
        seconds[i] = now() - start;
    }
    close(link);
    return median(seconds, count);
}

static double measure_connects(int port, long count) {
    struct sockaddr_in name = address_of(port);
    double *seconds = calloc(count, sizeof *seconds);
    for (long i = 0; i < count; i++) {
        int link = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        double start = now();
        check(connect(link, (void *)&name, sizeof name) == 0, "connect");
        seconds[i] = now() - start;
        // Without TIME_WAIT, so that ports do not run out.
        struct linger at_once = {.l_onoff = 1};
        setsockopt(link, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
        close(link);
        usleep(200);
    }
    return median(seconds, count);
}

static const char asking[MESSAGE] = "{\"type\":\"ASK\"}", telling[MESSAGE] = "{\"type\":\"TELL\"}";

// Sends `told` datagrams and a question, and returns the seconds until the answer says that all have arrived.
static double exchange_datagrams(int socket, int port, int told, int is_batch) {
    struct sockaddr_in name = address_of(port);
    char answer[MESSAGE];
    struct iovec piece = {(void *)telling, MESSAGE};
    struct mmsghdr batch[DATAGRAMS_AT_ONCE];
    for (int i = 0; i < told; i++) batch[i] = (struct mmsghdr){{&name, sizeof name, &piece, 1}};
    double start = now();
    if (is_batch) check(sendmmsg(socket, batch, told, 0) == told, "sendmmsg");
    for (int i = is_batch ? told : 0; i <= told; i++)
        check(sendto(socket, i < told ? telling : asking, MESSAGE, 0, (void *)&name, sizeof name) == MESSAGE, "sendto");
    check(recv(socket, answer, MESSAGE, 0) == MESSAGE && atoi(answer) == told, "lost datagrams");
    return now() - start;
}

// Asks after every few datagrams, so that the receiver's buffer never overflows and only delivered ones count.
static double measure_datagrams(int port, long count, int is_flood, int is_batch) {
    int own = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    long rounds = is_flood ? count / DATAGRAMS_AT_ONCE : count;
    double *seconds = calloc(rounds, sizeof *seconds), total = 0;
    for (long i = 0; i < rounds; i++)
        total += seconds[i] = exchange_datagrams(own, port, is_flood ? DATAGRAMS_AT_ONCE - 1 : 0, is_batch);
    close(own);
    double middle = median(seconds, rounds);
    return is_flood ? total : middle;
}

static void *serve_datagrams(void *argument) {
    char bytes[MESSAGE];
    for (int own = (int)(long)argument, told = 0;;) {
        struct sockaddr_in sender;
        socklen_t size = sizeof sender;
        check(recvfrom(own, bytes, MESSAGE, 0, (void *)&sender, &size) >= 0, "recvfrom");
        if (memcmp(bytes, asking, MESSAGE) != 0) {
            told++;
            continue;
        }
        snprintf(bytes, MESSAGE, "%-*d", MESSAGE - 1, told);
        check(sendto(own, bytes, MESSAGE, 0, (void *)&sender, size) == MESSAGE, "sendto");
        told = 0;
    }
    return NULL;
}

static double measure(const char *what, int port, long count) {
    static char bytes[AT_ONCE / MESSAGE * MESSAGE];
    if (!strcmp(what, "echoes")) return measure_echoes(port, count, 0, 0);
    if (!strcmp(what, "sendmsg-echoes")) return measure_echoes(port, count, 1, 0);
    if (!strcmp(what, "slow-echoes")) return measure_echoes(port, count, 0, 1);
    if (!strcmp(what, "datagram-echoes")) return measure_datagrams(port, count, 0, 0);
    if (!strcmp(what, "datagrams")) return measure_datagrams(port, count, 1, 0);
    if (!strcmp(what, "batches")) return measure_datagrams(port, count, 1, 1);
    if (!strcmp(what, "connects")) return measure_connects(port, count);
    if (!strcmp(what, "messages")) {
        for (size_t i = 0; i < sizeof bytes; i += MESSAGE) make_message(bytes + i, 1);
        return measure_flood(open_websocket(port, "/sink"), bytes, sizeof bytes, count * MESSAGE);
    }
    memset(bytes, 0, sizeof bytes);
    return measure_flood(dial(port, "sink\n"), bytes, sizeof bytes, count * 1000000);
}

static void *serve(void *argument) {
    int link = (int)(long)argument, port, yes = 1;
    char line[512], what[16], *bytes = malloc(AT_ONCE);
    long count;
    setsockopt(link, IPPROTO_TCP, 1 /* TCP_NODELAY */, &yes, sizeof yes);
    if (!read_until(link, "\n", line, sizeof line)) {
        // A connection that was only measured, or the supervisor's look at whether this node listens.
    } else if (sscanf(line, "measure %15s %d %ld", what, &port, &count) == 3) {
        snprintf(line, sizeof line, "%.9f\n", measure(what, port, count));
        write_all(link, line, strlen(line));
    } else {
        int is_websocket = !strncmp(line, "GET", 3), echoes = !strncmp(line, "GET /echo", 9);
        if (is_websocket && read_until(link, "\r\n\r\n", line, sizeof line)) {
            static const char answer[] = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                                         "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
            write_all(link, answer, sizeof answer - 1);
        }
        char message[MESSAGE];
        make_message(message, 0);
        while (echoes && read_all(link, bytes, MESSAGE)) write_all(link, message, MESSAGE);
        while (!echoes && recv(link, bytes, AT_ONCE, 0) > 0) {}
        if (!echoes) write_all(link, message, MESSAGE);
    }
    free(bytes);
    close(link);
    return NULL;
}

int main(void) {
    if (!getenv("PORT")) return 2;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
    struct sockaddr_in name = address_of(atoi(getenv("PORT")));
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    check(bind(listener, (void *)&name, sizeof name) == 0, "bind");
    pthread_t receiver;
    int datagrams = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    check(bind(datagrams, (void *)&name, sizeof name) == 0, "bind");
    check(pthread_create(&receiver, NULL, serve_datagrams, (void *)(long)datagrams) == 0, "pthread_create");
    check(listen(listener, 1024) == 0, "listen");
    for (;;) {
        pthread_t thread;
        int link = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        check(link >= 0, "accept");
        check(pthread_create(&thread, NULL, serve, (void *)(long)link) == 0, "pthread_create");
        pthread_detach(thread);
    }
}
