// A node for Maelstrom's protocol that costs almost nothing, so that a benchmark measures what carries its messages.
//
//     node relay   answers `echo`, and keeps 100 messages circling through all nodes for each node
//     node flood   answers `broadcast` and `read`, floods each value to its neighbours, and logs how long each gossip took
//
// It finds members by their text, which works because it knows how the supervisor and it itself write them.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { MAX_VALUES = 1 << 20, MAX_NEIGHBOURS = 4, CIRCLING = 100 };

static int me, next_node, neighbours[MAX_NEIGHBOURS], neighbour_count;
static char is_known[MAX_VALUES];
/// The known values as the elements of a JSON array.
static char values[8 * MAX_VALUES];
static size_t values_length;

static long microseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000L + now.tv_nsec / 1000;
}

static const char *after(const char *line, const char *text) {
    const char *place = strstr(line, text);
    return place ? place + strlen(text) : NULL;
}

static void reply(const char *line, const char *type, const char *before, const char *text, int length, const char *end) {
    printf("{\"src\":\"n%d\",\"dest\":\"c%d\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%d%s%.*s%s}}\n", me,
           atoi(after(line, "\"src\":\"c")), type, atoi(after(line, "\"msg_id\":")), before, length, text, end);
}

static void tell(int node, const char *type, long value) {
    printf("{\"src\":\"n%d\",\"dest\":\"n%d\",\"body\":{\"type\":\"%s\",\"message\":%ld,\"at\":%ld}}\n", me, node, type, value,
           microseconds());
}

static void learn(long value, int sender) {
    if (value < 0 || value >= MAX_VALUES || is_known[value]) return;
    is_known[value] = 1;
    values_length += sprintf(values + values_length, values_length ? ",%ld" : "%ld", value);
    for (int index = 0; index < neighbour_count; index++) {
        if (neighbours[index] != sender) tell(neighbours[index], "gossip", value);
    }
}

static void greet(const char *line, int relays) {
    me = atoi(after(line, "\"node_id\":\"n"));
    char name[16];
    snprintf(name, sizeof name, "\"n%d\"", me + 1);
    next_node = strstr(line, name) ? me + 1 : 0;
    reply(line, "init", "", "", 0, "");
    for (int count = 0; relays && count < CIRCLING; count++) tell(next_node, "relay", count);
}

static void take_topology(const char *line) {
    char name[16];
    snprintf(name, sizeof name, "\"n%d\":[", me);
    for (const char *place = after(line, name); *place != ']'; place++) {
        if (*place == 'n' && neighbour_count < MAX_NEIGHBOURS) neighbours[neighbour_count++] = atoi(place + 1);
    }
    reply(line, "topology", "", "", 0, "");
}

static void handle(const char *line, int relays) {
    const char *type = after(line, "\"type\":\"");
    if (strncmp(type, "relay", 5) == 0) {
        tell(next_node, "relay", 0);
    } else if (strncmp(type, "gossip\"", 7) == 0) {
        int sender = atoi(after(line, "\"src\":\"n"));
        fprintf(stderr, "%ld\n", microseconds() - atol(after(line, "\"at\":")));
        tell(sender, "gossip_ok", 0);
        learn(atol(after(line, "\"message\":")), sender);
    } else if (strncmp(type, "broadcast", 9) == 0) {
        learn(atol(after(line, "\"message\":")), -1);
        reply(line, "broadcast", "", "", 0, "");
    } else if (strncmp(type, "read", 4) == 0) {
        reply(line, "read", ",\"messages\":[", values, (int)values_length, "]");
    } else if (strncmp(type, "echo", 4) == 0) {
        const char *text = after(line, "\"echo\":\"");
        reply(line, "echo", ",\"echo\":\"", text, (int)strcspn(text, "\""), "\"");
    } else if (strncmp(type, "init", 4) == 0) {
        greet(line, relays);
    } else if (strncmp(type, "topology", 8) == 0) {
        take_topology(line);
    }
}

int main(int count, char **arguments) {
    static char input[1 << 20];
    size_t length = 0;
    setvbuf(stdout, NULL, _IOFBF, 1 << 16);
    for (ssize_t more; (more = read(0, input + length, sizeof input - 1 - length)) > 0;) {
        length += more;
        char *line = input;
        for (char *end; (end = memchr(line, '\n', input + length - line)); line = end + 1) {
            *end = 0;
            handle(line, count > 1 && strcmp(arguments[1], "relay") == 0);
        }
        length -= line - input;
        memmove(input, line, length);
        fflush(stdout);
    }
}
