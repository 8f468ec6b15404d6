// Keeps signals from making suspended calls fail. SignalGuard.swift says why, and for which processes.
//
// A thread of the supervisor traces the process and the children that it forks (ptrace(2)). A tracee stops when it gets
// a signal, forks, starts a thread or calls execve(2), but not at other system calls. The kernel detaches all tracees
// when the tracing thread exits, so they keep running if the supervisor is killed.
#define _GNU_SOURCE
#include "CLinux.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { STACK_BYTES = 256 << 10, TIMEOUT_SECONDS = 5, POLL_MICROSECONDS = 100 };

// The signal with which the main thread ends a guard.
#define RELEASE_SIGNAL SIGRTMAX

static atomic_long stray_interruptions, shortened_writes;

long linux_stray_interruptions(void) { return stray_interruptions; }

long linux_shortened_writes(void) { return shortened_writes; }

// The process groups of the latest tracees that SIGTRAP has killed. A new entry replaces the oldest.
enum { MAX_TRAPPED_GROUPS = 1024 };
static _Atomic pid_t trapped_groups[MAX_TRAPPED_GROUPS];
static atomic_long fatal_traps;

long linux_fatal_traps(void) { return fatal_traps; }

int linux_had_fatal_trap(pid_t group) {
    for (int index = 0; index < MAX_TRAPPED_GROUPS; index++) {
        if (trapped_groups[index] == group) return 1;
    }
    return 0;
}

enum linux_signal_effect linux_effect_on_signals(const struct linux_call *call) {
    if (call->number == __NR_rt_sigaction) return LINUX_SIGNAL_HANDLER;
    if (call->number != __NR_ptrace) return LINUX_SIGNAL_TIMER;
    return call->arguments[0] == PTRACE_TRACEME ? LINUX_SIGNAL_TRACE_CALLER : LINUX_SIGNAL_TRACE_OTHER;
}

int linux_handler_interrupts(const struct linux_call *call) {
    // The kernel's `struct sigaction` begins like this, unlike that of the C library.
    struct {
        void (*handler)(int);
        unsigned long flags;
    } action = {0};
    if (linux_read_memory(call->thread, call->arguments[1], &action, sizeof action) < 0) return -1;
    return action.handler != SIG_DFL && action.handler != SIG_IGN && !(action.flags & SA_RESTART);
}

#ifdef __x86_64__

// What an interrupted call returns inside the kernel. It is then repeated unless a handler without SA_RESTART runs, always,
// or unless any handler runs.
enum { ERESTARTSYS = 512, ERESTARTNOINTR = 513, ERESTARTNOHAND = 514 };
enum { CODE_SEGMENT_OF_64_BITS = 0x33, NO_CALL = -1 };

#define SET_REGISTER(thread, name, value) \
    ptrace(PTRACE_POKEUSER, thread, (void *)offsetof(struct user, regs.name), (void *)(long)(value))

static int read_registers(pid_t thread, struct user_regs_struct *saved) {
    return ptrace(PTRACE_GETREGS, thread, NULL, saved) == 0 && saved->cs == CODE_SEGMENT_OF_64_BITS;
}

// Returns whether a thread was in a wait without a timeout that any wake-up ends with EINTR (signal(7)). A wait with a
// timeout cannot be repeated, because nobody knows how much time is left.
static int was_woken(const struct user_regs_struct *saved) {
    if ((long)saved->rax != -EINTR && (long)saved->rax != -ERESTARTNOHAND) return 0;
    switch (saved->orig_rax) {
    case __NR_epoll_wait:
    case __NR_epoll_pwait: return (int)saved->r10 < 0;
    case __NR_epoll_pwait2:
    case __NR_semtimedop: return saved->r10 == 0;
    case __NR_rt_sigtimedwait: return saved->rdx == 0;
    case __NR_io_getevents: return saved->r8 == 0;
    default: return saved->orig_rax == __NR_semop;
    }
}

static int is_in_mask(pid_t thread, const char *label, int signal) {
    int64_t mask = linux_status_number(thread, label, 16);
    return mask != -1 && (uint64_t)mask >> (signal - 1) & 1;
}

static int ignores(pid_t thread, int signal) {
    if (signal == SIGCHLD || signal == SIGURG || signal == SIGWINCH) return !is_in_mask(thread, "SigCgt:", signal);
    return signal != 0 && is_in_mask(thread, "SigIgn:", signal);
}

// Lets such a wait fail because its process has stopped, as it does without a tracer.
static void keep_interruption(pid_t thread) {
    struct user_regs_struct saved;
    if (!read_registers(thread, &saved) || !was_woken(&saved)) return;
    SET_REGISTER(thread, rax, -EINTR);
    SET_REGISTER(thread, orig_rax, NO_CALL);
}

// Makes a thread repeat its call if only the filter or the tracer has let a signal interrupt it.
static void undo_interruption(pid_t thread, int signal, unsigned kinds) {
    struct user_regs_struct saved;
    if (!read_registers(thread, &saved)) return;
    // The kernel wakes a traced thread also for a signal that its process ignores.
    if (was_woken(&saved)) SET_REGISTER(thread, rax, -ERESTARTNOHAND);
    else if ((long)saved.rax == -EINTR && (long)saved.orig_rax != NO_CALL && ignores(thread, signal)) stray_interruptions++;
    struct linux_call call = {
        .thread = thread,
        .number = (int)saved.orig_rax,
        .arguments = {saved.rdi, saved.rsi, saved.rdx, saved.r10, saved.r8, saved.r9},
    };
    if ((long)saved.rax > 0 && linux_write_ended_early(&call, saved.rax) && ignores(thread, signal)) shortened_writes++;
    if ((long)saved.rax == -ERESTARTSYS && linux_filter_suspends(kinds, &call) && !linux_call_blocks(&call))
        SET_REGISTER(thread, rax, -ERESTARTNOINTR);
}

// Records a SIGTRAP that is about to kill its process. After the exit it would be too late, because the main thread may
// hear of the exit first.
static void note_trap(pid_t thread) {
    if (is_in_mask(thread, "SigCgt:", SIGTRAP) || ignores(thread, SIGTRAP)) return;
    trapped_groups[fatal_traps++ % MAX_TRAPPED_GROUPS] = getpgid(thread);
}

// Lets a stopped tracee go on as it would without a tracer. These requests fail only if it has been killed meanwhile.
static void resume(pid_t thread, int status, unsigned kinds) {
    long event = status >> 8, signal = event == 0 ? status : 0;
    if (event == PTRACE_EVENT_EXEC) {
        // The new program begins without handlers. If the thread has taken over the id of the first one, the kernel
        // refuses requests until the event has been consumed.
        waitid(P_PID, thread, &(siginfo_t){0}, WSTOPPED | WNOHANG | __WALL | __WNOTHREAD);
        ptrace(PTRACE_DETACH, thread, NULL, NULL);
    } else if (linux_is_group_stop(status)) {
        keep_interruption(thread);
        ptrace(PTRACE_LISTEN, thread, NULL, NULL);
    } else {
        if (signal == SIGTRAP) note_trap(thread);
        undo_interruption(thread, (int)signal, kinds);
        ptrace(PTRACE_CONT, thread, NULL, (void *)signal);
    }
}

// Traces all threads of a process: 0, or an errno.
static int seize(pid_t process) {
    // A child of vfork(2) is left out, because it only starts another program.
    void *options = (void *)(PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEEXEC);
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/task", process);
    DIR *threads = opendir(path);
    if (!threads) return errno;
    int code = ESRCH, count = 0;
    // A thread may start another one before it is seized, so the list is read until it has no news.
    for (int before = -1; count != before; rewinddir(threads)) {
        before = count;
        for (struct dirent *entry; (entry = readdir(threads));) {
            if (entry->d_name[0] == '.') continue;
            if (ptrace(PTRACE_SEIZE, atoi(entry->d_name), NULL, options) == 0) count++;
            else code = errno;
        }
    }
    closedir(threads);
    return count > 0 ? 0 : code;
}

static _Thread_local sigjmp_buf released;

static void leave(int signal) { siglongjmp(released, signal); }

// Resumes the tracees until none is left, or until `child` has exited, whose status belongs to the main thread.
static void follow(pid_t child, unsigned kinds) {
    sigset_t release;
    sigemptyset(&release);
    sigaddset(&release, RELEASE_SIGNAL);
    if (sigsetjmp(released, 1)) return;
    while (1) {
        siginfo_t news;
        pthread_sigmask(SIG_UNBLOCK, &release, NULL);
        // Without WNOWAIT, a tracee would lose its signal if this thread ended before resuming it.
        int result = waitid(P_ALL, 0, &news, WEXITED | WNOWAIT | __WALL | __WNOTHREAD);
        pthread_sigmask(SIG_BLOCK, &release, NULL);
        if (result != 0) return;
        if (news.si_code == CLD_TRAPPED) resume(news.si_pid, news.si_status, kinds);
        else if (news.si_pid == child) return;
        // The parent learns of an exit only after the tracer has waited for it.
        else waitpid(news.si_pid, NULL, __WALL | __WNOTHREAD | WNOHANG);
    }
}

struct order {
    pid_t process;
    int is_child;
    unsigned kinds;
    int code;
    sem_t seized;
};

static void *guard(void *argument) {
    struct order *order = argument;
    pid_t child = order->is_child ? order->process : 0;
    unsigned kinds = order->kinds;
    prctl(PR_SET_NAME, LINUX_GUARD_NAME, 0, 0, 0);
    // This thread gets an empty table of descriptors, because the kernel needs milliseconds to enlarge a shared one.
    close_range(0, ~0U, CLOSE_RANGE_UNSHARE);
    order->code = seize(order->process);
    sem_post(&order->seized);
    follow(child, kinds);
    return NULL;
}

// Starts a detached thread that takes none of this process's signals: 0, or an errno.
static int start_thread(struct order *order) {
    sigset_t all;
    sigfillset(&all);
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    int code = pthread_attr_setsigmask_np(&attributes, &all);
    if (code == 0) code = pthread_create(&(pthread_t){0}, &attributes, guard, order);
    pthread_attr_destroy(&attributes);
    return code;
}

int linux_start_guard(pid_t process, int is_child, unsigned kinds) {
    struct order *order = malloc(sizeof *order);
    if (!order) return ENOMEM;
    *order = (struct order){.process = process, .is_child = is_child, .kinds = kinds};
    sem_init(&order->seized, 0, 0);
    int code = start_thread(order);
    struct timespec deadline;
    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += TIMEOUT_SECONDS;
    // Seizing blocks while the process is in execve(2). After a timeout the thread still uses the order, so it is not freed.
    while (code == 0 && sem_clockwait(&order->seized, CLOCK_MONOTONIC, &deadline) != 0) {
        if (errno != EINTR) return errno;
    }
    if (code == 0) code = order->code;
    free(order);
    return code;
}

void linux_end_guard(pid_t thread) {
    struct sigaction before;
    sigaction(RELEASE_SIGNAL, &(struct sigaction){.sa_handler = leave}, &before);
    tgkill(getpid(), thread, RELEASE_SIGNAL);
    // pthread_join(3) would return before the kernel has detached the tracees.
    for (int left = TIMEOUT_SECONDS * 1000000; linux_is_own_thread(thread); left -= POLL_MICROSECONDS) {
        if (left <= 0) return;
        usleep(POLL_MICROSECONDS);
    }
    sigaction(RELEASE_SIGNAL, &before, NULL);
}

#else

// On arm64, a tracer cannot see or change how the kernel is going to end an interrupted call.
int linux_start_guard(pid_t process, int is_child, unsigned kinds) { return ENOTSUP; }

void linux_end_guard(pid_t thread) {}

#endif

int linux_is_own_thread(pid_t thread) { return tgkill(getpid(), thread, 0) == 0; }

int linux_is_group_stop(int status) { return status >> 8 == PTRACE_EVENT_STOP && (status & 0xFF) != SIGTRAP; }
