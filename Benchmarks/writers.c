// The load of the comparison of acknowledged writes. It sends prepared requests, and checks every answer.
//
//     writers PROTOCOL COUNT IN_FLIGHT SOCKET... < FILE
//
// FILE holds COUNT requests of the same size. Each SOCKET is an inherited descriptor whose greeting has been sent, and has up
// to IN_FLIGHT requests without an answer. PROTOCOL is `websocket`, `redis` or `grpc`. A request for gRPC is a HEADERS frame
// and a DATA frame, whose stream is filled in here.
//
// Prints the seconds until all requests have succeeded, and those of its own processor time. Any other answer ends it with 1.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "measuring.h"

enum { INPUT_BYTES = 1 << 18, CONTROL_BYTES = 1 << 12 };

typedef unsigned char Byte;

typedef struct {
    int socket, waits_for_room;
    long in_flight;
    Byte *input, *output;
    size_t input_length, output_length, output_capacity;
    // Of HTTP/2: the next stream, how many bytes of DATA the server allows, and for each stream whether it has got DATA.
    uint32_t stream;
    long window;
    Byte *has_data;
} Writer;

static long succeeded;

static void succeed(Writer *writer) {
    writer->in_flight--;
    succeeded++;
}

static void refuse(const Byte *answer, size_t length) {
    fputs("an answer is no success: ", stderr);
    for (size_t i = 0; i < length && i < 300; i++)
        fprintf(stderr, answer[i] >= ' ' && answer[i] <= '~' ? "%c" : "\\x%02x", answer[i]);
    fputc('\n', stderr);
    exit(1);
}

static int begins_with(const Byte *bytes, size_t length, const char *text) {
    return length >= strlen(text) && memcmp(bytes, text, strlen(text)) == 0;
}

static size_t big_endian(const Byte *bytes, int count) {
    size_t value = 0;
    for (int i = 0; i < count; i++) value = value << 8 | bytes[i];
    return value;
}

// Returns the copy of the bytes in the writer's output.
static Byte *enqueue(Writer *writer, const void *bytes, size_t length) {
    errno = ENOBUFS;
    check(writer->output_length + length <= writer->output_capacity, "output");
    Byte *copy = memcpy(writer->output + writer->output_length, bytes, length);
    writer->output_length += length;
    return copy;
}

// Each `take_` function handles the first frame or line of the bytes, and returns its length, or 0 if it is not complete.

static size_t take_redis(Writer *writer, const Byte *bytes, size_t available) {
    const Byte *end = memchr(bytes, '\n', available);
    if (!end) return 0;
    size_t length = end + 1 - bytes;
    if (!begins_with(bytes, length, "+OK\r\n")) refuse(bytes, length);
    succeed(writer);
    return length;
}

static size_t take_websocket(Writer *writer, const Byte *bytes, size_t available) {
    enum { PING_FRAME = 0x89 };
    if (available < 2) return 0;
    size_t header = bytes[1] == 126 ? 4 : 2;
    if (available < header) return 0;
    size_t length = header == 4 ? big_endian(bytes + 2, 2) : bytes[1];
    if (available < header + length) return 0;
    if (bytes[0] == PING_FRAME) {
        // The requests are sign of life enough.
    } else if (begins_with(bytes + header, length, "{\"type\":\"SUCCESS\"")) {
        succeed(writer);
    } else {
        refuse(bytes, header + length);
    }
    return header + length;
}

enum { FRAME_HEADER = 9, FIRST_WINDOW = 65535 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, SETTINGS = 4, PING = 6, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1 };

// A call that succeeds gets headers, one DATA frame and trailers, and a call that fails gets no DATA frame. So the headers
// need no decoding: a stream has succeeded if it ends after DATA.
static size_t take_grpc(Writer *writer, const Byte *bytes, size_t available) {
    if (available < FRAME_HEADER) return 0;
    size_t length = FRAME_HEADER + big_endian(bytes, 3), stream = big_endian(bytes + 5, 4);
    if (available < length) return 0;
    int type = bytes[3], flags = bytes[4];
    if (type == RST_STREAM || type == GOAWAY) refuse(bytes, length);
    if (type == DATA) writer->has_data[stream / 2] = 1;
    if (type == HEADERS && flags & END_STREAM) {
        if (!writer->has_data[stream / 2]) refuse(bytes, length);
        succeed(writer);
    }
    if (type == WINDOW_UPDATE && stream == 0) writer->window += big_endian(bytes + FRAME_HEADER, 4);
    if (type == SETTINGS && !(flags & ACK)) enqueue(writer, (Byte[FRAME_HEADER]){[3] = SETTINGS, ACK}, FRAME_HEADER);
    if (type == PING && !(flags & ACK)) enqueue(writer, bytes, length)[4] = ACK;
    return length;
}

// Enqueues a call on a new stream. Returns 0 if the server's window has no room for it.
static int enqueue_call(Writer *writer, const Byte *request, size_t length) {
    size_t data_frame = FRAME_HEADER + big_endian(request, 3);
    long data_bytes = length - data_frame - FRAME_HEADER;
    if (writer->window < data_bytes) return 0;
    Byte *copy = enqueue(writer, request, length);
    uint32_t stream = htonl(writer->stream);
    memcpy(copy + 5, &stream, sizeof stream);
    memcpy(copy + data_frame + 5, &stream, sizeof stream);
    writer->stream += 2;
    writer->window -= data_bytes;
    return 1;
}

static size_t (*take)(Writer *, const Byte *, size_t);
static const Byte *next_request, *end_of_requests;
static size_t request_bytes;
static long most_in_flight;
static int events;

static void watch(Writer *writer, int operation) {
    struct epoll_event event = {.events = EPOLLIN | (writer->waits_for_room ? EPOLLOUT : 0), .data.ptr = writer};
    check(epoll_ctl(events, operation, writer->socket, &event) == 0, "epoll_ctl");
}

static void receive_answers(Writer *writer) {
    ssize_t count = recv(writer->socket, writer->input + writer->input_length, INPUT_BYTES - writer->input_length, MSG_DONTWAIT);
    if (count == 0) errno = ECONNRESET;
    check(count > 0, "recv");
    size_t left = writer->input_length + count;
    const Byte *rest = writer->input;
    for (size_t taken; (taken = take(writer, rest, left)) > 0; left -= taken) rest += taken;
    memmove(writer->input, rest, writer->input_length = left);
}

static void send_requests(Writer *writer) {
    for (; writer->in_flight < most_in_flight && next_request < end_of_requests; next_request += request_bytes) {
        if (take != take_grpc) enqueue(writer, next_request, request_bytes);
        else if (!enqueue_call(writer, next_request, request_bytes)) break;
        writer->in_flight++;
    }
    if (writer->output_length == 0) return;
    ssize_t sent = send(writer->socket, writer->output, writer->output_length, MSG_DONTWAIT | MSG_NOSIGNAL);
    check(sent > 0 || errno == EAGAIN, "send");
    if (sent > 0) memmove(writer->output, writer->output + sent, writer->output_length -= sent);
    if (writer->waits_for_room == (writer->output_length > 0)) return;
    writer->waits_for_room = !writer->waits_for_room;
    watch(writer, EPOLL_CTL_MOD);
}

int main(int argc, char **argv) {
    if (argc < 5) return 2;
    if (!strcmp(argv[1], "websocket")) take = take_websocket;
    if (!strcmp(argv[1], "redis")) take = take_redis;
    if (!strcmp(argv[1], "grpc")) take = take_grpc;
    long count = atol(argv[2]);
    most_in_flight = atol(argv[3]);
    if (!take || count < 1 || most_in_flight < 1) return 2;

    struct stat file;
    check(fstat(0, &file) == 0, "fstat");
    next_request = mmap(NULL, file.st_size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, 0, 0);
    check(next_request != MAP_FAILED, "mmap");
    end_of_requests = next_request + file.st_size;
    request_bytes = file.st_size / count;
    errno = EINVAL;
    check(file.st_size % count == 0, "requests of different sizes");

    check((events = epoll_create1(0)) >= 0, "epoll_create1");
    int writer_count = argc - 4;
    Writer writers[writer_count];
    for (int i = 0; i < writer_count; i++) {
        size_t capacity = most_in_flight * request_bytes + CONTROL_BYTES;
        writers[i] = (Writer){
            .socket = atoi(argv[4 + i]), .input = malloc(INPUT_BYTES), .output = malloc(capacity), .output_capacity = capacity,
            .stream = 1, .window = FIRST_WINDOW, .has_data = calloc(count, 1)};
        check(writers[i].input && writers[i].output && writers[i].has_data, "malloc");
        watch(&writers[i], EPOLL_CTL_ADD);
    }

    double start = seconds(CLOCK_MONOTONIC), used = seconds(CLOCK_PROCESS_CPUTIME_ID);
    for (int i = 0; i < writer_count; i++) send_requests(&writers[i]);
    while (succeeded < count) {
        struct epoll_event ready[writer_count];
        int ready_count = epoll_wait(events, ready, writer_count, -1);
        check(ready_count >= 0 || errno == EINTR, "epoll_wait");
        for (int i = 0; i < ready_count; i++) {
            if (ready[i].events & ~EPOLLOUT) receive_answers(ready[i].data.ptr);
            send_requests(ready[i].data.ptr);
        }
    }
    printf("%.9f %.9f\n", seconds(CLOCK_MONOTONIC) - start, seconds(CLOCK_PROCESS_CPUTIME_ID) - used);
}
