// A node that talks in lines of JSON and logs what happens on its links; README.md describes both.
//
//     node ADDRESS [nonblocking]
//
// It dials its peers at this loopback address: 127.0.0.1, ::1 or ::ffff:127.0.0.1. Messages have to be written as
// {"type":"…","data":…}, without white space, because it has no parser.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { MAX_PEERS = 64, MAX_LINE = 4096, DIAL_TIMEOUT_MS = 1000 };

static struct { int port, socket; } peers[MAX_PEERS]; // socket: that of the open connection that we dialled, or -1
static int peer_count, is_nonblocking;
static const char *address;
static long long passed_at;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; // for the sockets and the time

static void check(int result, const char *what) {
    if (result < 0) {
        perror(what);
        exit(1);
    }
}

static long long milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static void start(void *(*function)(void *), long argument) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, function, (void *)argument) != 0) exit(1);
    pthread_detach(thread);
}

// Sends a line; if that fails, the thread that reads from the socket notices.
static void say(int socket, const char *type, const char *data) {
    char line[MAX_LINE + 64];
    int length = type ? snprintf(line, sizeof line, "{\"type\":\"%s\",\"data\":%s}\n", type, data)
                      : snprintf(line, sizeof line, "%s\n", data);
    send(socket, line, length, MSG_NOSIGNAL);
}

// Reads messages until the connection ends. `port` is that of a peer that we dialled.
static void receive(int socket, int port) {
    char line[MAX_LINE], type[32];
    FILE *input = fdopen(dup(socket), "r");
    while (input && fgets(line, sizeof line, input)) {
        int start = 0;
        char *end = strrchr(line, '}');
        if (sscanf(line, "{\"type\":\"%31[^\"]\",\"data\":%n", type, &start) != 1 || !start || !end) break;
        *end = 0;
        const char *data = line + start;
        pthread_mutex_lock(&mutex);
        if (!strcmp(type, "PASS")) {
            passed_at = milliseconds();
            for (int i = 0; i < peer_count; i++)
                if (peers[i].socket >= 0) say(peers[i].socket, NULL, data);
        } else if (!strcmp(type, "PING")) {
            say(socket, "PONG", data);
        } else if (!strcmp(type, "PONG")) {
            printf("pong %d %lld\n", port, milliseconds() - passed_at);
        } else {
            printf("received %s %s\n", type, data);
        }
        pthread_mutex_unlock(&mutex);
    }
    if (input) fclose(input);
}

static socklen_t fill(struct sockaddr_storage *name, const char *text, int port) {
    memset(name, 0, sizeof *name);
    struct sockaddr_in *v4 = (void *)name;
    struct sockaddr_in6 *v6 = (void *)name;
    name->ss_family = strchr(text, ':') ? AF_INET6 : AF_INET;
    v4->sin_port = htons(port); // at the same place in both
    inet_pton(name->ss_family, text, name->ss_family == AF_INET ? (void *)&v4->sin_addr : (void *)&v6->sin6_addr);
    return name->ss_family == AF_INET ? sizeof *v4 : sizeof *v6;
}

// Returns 0, or the errno of a connection that could not be made.
static int dial(int socket, int port) {
    struct sockaddr_storage name;
    socklen_t length = fill(&name, address, port);
    if (!is_nonblocking) {
        struct timeval timeout = {.tv_sec = DIAL_TIMEOUT_MS / 1000};
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
        if (connect(socket, (void *)&name, length) == 0) return 0;
        // After SO_SNDTIMEO the kernel says EINPROGRESS, or EALREADY if somebody else had begun to connect the socket.
        return errno == EINPROGRESS || errno == EALREADY ? ETIMEDOUT : errno;
    }
    int flags = fcntl(socket, F_GETFL), error = 0;
    fcntl(socket, F_SETFL, flags | O_NONBLOCK);
    if (connect(socket, (void *)&name, length) < 0) {
        if (errno != EINPROGRESS) return errno;
        struct pollfd writable = {.fd = socket, .events = POLLOUT};
        if (poll(&writable, 1, DIAL_TIMEOUT_MS) != 1) return ETIMEDOUT;
        socklen_t size = sizeof error;
        getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    fcntl(socket, F_SETFL, flags);
    return error;
}

static void *keep_linked(void *argument) {
    long index = (long)argument;
    int port = peers[index].port;
    char name[64];
    snprintf(name, sizeof name, "\"%s\"", getenv("NAME"));
    for (;; usleep(100000)) {
        int link = socket(strchr(address, ':') ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), error;
        check(link, "socket");
        if ((error = dial(link, port)) != 0) {
            printf("failed %d %s\n", port, strerrorname_np(error));
        } else {
            say(link, "HELLO", name);
            pthread_mutex_lock(&mutex);
            peers[index].socket = link;
            pthread_mutex_unlock(&mutex);
            printf("linked %d\n", port);
            receive(link, port);
            pthread_mutex_lock(&mutex);
            peers[index].socket = -1;
            pthread_mutex_unlock(&mutex);
            printf("closed %d\n", port);
        }
        close(link);
    }
    return NULL;
}

static void *serve(void *argument) {
    receive((int)(long)argument, 0);
    close((int)(long)argument);
    return NULL;
}

static void *listen_at(void *argument) {
    struct sockaddr_storage name;
    socklen_t length = fill(&name, argument ? "::1" : "127.0.0.1", atoi(getenv("PORT")));
    int listener = socket(name.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
    check(listener, "socket");
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    check(bind(listener, (void *)&name, length), "bind");
    check(listen(listener, 128), "listen");
    for (;;) {
        int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        check(connection, "accept");
        start(serve, connection);
    }
    return NULL;
}

int main(int count, char **arguments) {
    if (count < 2 || !getenv("PORT") || !getenv("NAME")) return 2;
    address = arguments[1];
    is_nonblocking = count > 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    char text[MAX_LINE] = "";
    FILE *file = fopen("known-peers.json", "r");
    if (!file || !fread(text, 1, sizeof text - 1, file)) return 1;
    fclose(file);
    for (char *next = text; (next = strstr(next, "localhost:")) && peer_count < MAX_PEERS;) {
        int port = atoi(next += strlen("localhost:"));
        if (port != atoi(getenv("PORT"))) peers[peer_count++].port = port;
    }
    for (long i = 0; i < peer_count; i++) {
        peers[i].socket = -1;
        start(keep_linked, i);
    }
    if (strchr(address, ':')) start(listen_at, 1);
    listen_at(NULL);
}
