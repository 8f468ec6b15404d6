// One register, which node-1 keeps in a file. The other nodes pass each request on to node-1.
//
// With BUG=1, a node that cannot reach node-1 answers a read with the last value that it has seen.
// Without it, each successful request takes effect in node-1, under one lock, before it is answered.
#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

enum { LINE = 128 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int port, primary, has_bug, file;
// The answer to a read: the truth in node-1, a copy elsewhere.
static char latest[LINE] = "{\"type\":\"VALUE\",\"value\":null}\n";

static void require(int condition, const char *what) {
    if (condition) return;
    perror(what);
    exit(1);
}

static int setting(const char *name) { return getenv(name) ? atoi(getenv(name)) : 0; }

static struct sockaddr_in loopback(int number) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(number), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

// Returns whether a whole line has come. Each connection carries one request and one answer.
static int read_line(int link, char line[LINE]) {
    for (ssize_t length = 0, count; (count = read(link, line + length, LINE - 1 - length)) > 0;) {
        line[length += count] = 0;
        if (line[length - 1] == '\n') return 1;
    }
    return 0;
}

static int ask_primary(const char *request, char answer[LINE]) {
    struct sockaddr_in address = loopback(primary);
    struct timeval patience = {.tv_usec = 100000};
    int link = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(link, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(link, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    int is_answered = connect(link, (struct sockaddr *)&address, sizeof address) == 0
        && dprintf(link, "%s", request) > 0 && read_line(link, answer);
    close(link);
    return is_answered;
}

static void handle(const char *request, char answer[LINE]) {
    char value[32];
    int is_write = sscanf(request, "{\"type\":\"WRITE\",\"value\":\"%31[^\"]", value) == 1;
    int is_answered = port == primary || ask_primary(request, answer);
    pthread_mutex_lock(&lock);
    if (port == primary && is_write) {
        snprintf(latest, LINE, "{\"type\":\"VALUE\",\"value\":\"%s\"}\n", value);
        require(pwrite(file, latest, LINE, 0) == LINE, "register");
    }
    if (port != primary && is_answered) strcpy(latest, answer);
    strcpy(answer, is_answered || (has_bug && !is_write) ? latest : "{\"type\":\"TIMEOUT\"}\n");
    pthread_mutex_unlock(&lock);
}

static void *serve(void *argument) {
    int link = (intptr_t)argument;
    char request[LINE], answer[LINE];
    if (read_line(link, request)) {
        handle(request, answer);
        dprintf(link, "%s", answer);
    }
    close(link);
    return NULL;
}

int main(void) {
    port = setting("PORT");
    primary = port - setting("NUMBER") + 1;
    has_bug = setting("BUG");
    signal(SIGPIPE, SIG_IGN);
    file = open("register", O_RDWR | O_CREAT, 0644);
    require(read(file, latest, LINE) >= 0, "register");

    struct sockaddr_in address = loopback(port);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    require(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 512) == 0, "listen");
    for (;;) {
        pthread_t thread;
        intptr_t link = accept(listener, NULL, NULL);
        if (link < 0) continue;
        require(pthread_create(&thread, NULL, serve, (void *)link) == 0, "thread");
        pthread_detach(thread);
    }
}
