// System calls that can block for a long time. Each runs on its own thread and writes its result into a pipe.
#define _GNU_SOURCE
#include "CLinux.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <nss.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// Starts a thread that ends by itself. Returns 0 or an error number.
static int start(void *(*run)(void *), void *argument) {
    pthread_attr_t attributes;
    pthread_t thread;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, 512 << 10);
    // The thread inherits this mask, so that signals go to the other threads.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int code = pthread_create(&thread, &attributes, run, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return code;
}

struct lookup {
    int output;
    char host[256];
};

static void *look_up(void *argument) {
    struct lookup *lookup = argument;
    struct linux_host_address answers[LINUX_HOST_ADDRESSES];
    size_t count = 0;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    int code = getaddrinfo(lookup->host, NULL, &hints, &found);
    for (struct addrinfo *info = found; info && count < LINUX_HOST_ADDRESSES; info = info->ai_next) {
        struct linux_host_address *answer = &answers[count];
        memset(answer, 0, sizeof *answer);
        answer->family = info->ai_family;
        if (info->ai_family == AF_INET) {
            memcpy(answer->bytes, &((struct sockaddr_in *)info->ai_addr)->sin_addr, 4);
        } else if (info->ai_family == AF_INET6) {
            memcpy(answer->bytes, &((struct sockaddr_in6 *)info->ai_addr)->sin6_addr, 16);
        } else {
            continue;
        }
        count++;
    }
    if (found) freeaddrinfo(found);
    if (count == 0) {
        memset(&answers[0], 0, sizeof answers[0]);
        answers[0].problem = code ? code : EAI_NONAME;
        count = 1;
    }
    // The pipe is empty and has room for the answer, so writing fails only if the reader has given up.
    ssize_t written = write(lookup->output, answers, count * sizeof answers[0]);
    (void)written;
    close(lookup->output);
    free(lookup);
    return NULL;
}

// The C library has these two sources built in. For any other in nsswitch.conf, such as mdns4_minimal or myhostname, a
// static program would load a module of the machine's C library, and crash if that is another version.
static void choose_sources(void) { __nss_configure_lookup("hosts", "files dns"); }

int linux_look_up(const char *host) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, choose_sources);
    struct lookup *lookup = malloc(sizeof *lookup);
    if (!lookup) return -1;
    int ends[2] = {-1, -1};
    int code = strlen(host) < sizeof lookup->host ? 0 : ENAMETOOLONG;
    if (!code && pipe2(ends, O_CLOEXEC) != 0) code = errno;
    if (!code) {
        fcntl(ends[0], F_SETFL, O_NONBLOCK);
        lookup->output = ends[1];
        strcpy(lookup->host, host);
        code = start(look_up, lookup);
    }
    if (!code) return ends[0];
    if (ends[0] >= 0) close(ends[0]);
    if (ends[1] >= 0) close(ends[1]);
    free(lookup);
    errno = code;
    return -1;
}

const char *linux_look_up_problem(int problem) { return gai_strerror(problem); }

// Returns 0 or an error number. Skips an entry that is gone or unreadable, or whose file system cannot synchronise it.
static int synchronise_entry(int folder, const char *name) {
    int file = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
    if (file < 0) return errno == ENOENT || errno == EACCES || errno == EPERM || errno == ELOOP || errno == ENXIO ? 0 : errno;
    int code = fsync(file) == 0 || errno == EINVAL || errno == EROFS ? 0 : errno;
    close(file);
    return code;
}

// The entries include the folder itself and its parent. readdir(3) is avoided, because it allocates memory.
static int synchronise_entries(int folder) {
    _Alignas(struct dirent64) char entries[4096];
    if (lseek(folder, 0, SEEK_SET) < 0) return errno;
    long size;
    while ((size = syscall(SYS_getdents64, folder, entries, sizeof entries)) > 0) {
        for (char *next = entries; next < entries + size; next += ((struct dirent64 *)next)->d_reclen) {
            struct dirent64 *entry = (struct dirent64 *)next;
            if (entry->d_type != DT_REG && entry->d_type != DT_DIR && entry->d_type != DT_UNKNOWN) continue;
            int code = synchronise_entry(folder, entry->d_name);
            if (code) return code;
        }
    }
    return size < 0 ? errno : 0;
}

int linux_synchronise(struct linux_synchronisation request) {
    if (fdatasync(request.file) != 0) return errno;
    return request.folder < 0 ? 0 : synchronise_entries(request.folder);
}

// The argument itself holds both descriptors, so that this thread neither allocates nor frees memory. Otherwise the C
// library would create a heap for it.
static void *synchronise_on_request(void *argument) {
    int requests = (int)((uintptr_t)argument >> 32), results = (int)((uintptr_t)argument & UINT32_MAX);
    // A batch thread does not interrupt others when it wakes. With few processors, those are the peers that are just
    // receiving the transaction. If the system refuses, the thread works all the same.
    sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});
    struct linux_synchronisation request;
    while (read(requests, &request, sizeof request) == sizeof request) {
        int32_t code = linux_synchronise(request);
        if (write(results, &code, sizeof code) < 0) break;
    }
    close(requests);
    close(results);
    return NULL;
}

int linux_start_synchroniser(int *requests, int *results) {
    int in[2] = {-1, -1}, out[2] = {-1, -1};
    int code = pipe2(in, O_CLOEXEC) == 0 && pipe2(out, O_CLOEXEC) == 0 ? 0 : errno;
    if (!code) code = start(synchronise_on_request, (void *)((uintptr_t)in[0] << 32 | (uintptr_t)out[1]));
    if (!code) {
        *requests = in[1];
        *results = out[0];
        return 0;
    }
    for (int end = 0; end < 2; end++) {
        if (in[end] >= 0) close(in[end]);
        if (out[end] >= 0) close(out[end]);
    }
    errno = code;
    return -1;
}
