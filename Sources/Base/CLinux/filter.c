// The filter that suspends a program's system calls (seccomp(2)).
#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/fs.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#if defined(__x86_64__)
#define NATIVE_ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define NATIVE_ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

// Linux 5.19; an older kernel refuses it, and then the filter is installed without.
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

// Linux 7.4; likewise. Without it, a signal whose handler lacks SA_RESTART makes a call fail with EINTR until the call has
// been received, even one that the kernel itself never interrupts.
#ifndef SECCOMP_FILTER_FLAG_RESTART_BEFORE_RECV
#define SECCOMP_FILTER_FLAG_RESTART_BEFORE_RECV (1UL << 6)
#endif

// What keeps signals from disturbing a suspended call, the best first.
static const unsigned long signal_flags[] = {
    SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | SECCOMP_FILTER_FLAG_RESTART_BEFORE_RECV,
    SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
    0,
};

// The places in `conditions` below. A filter sees a call's arguments, but neither memory nor what a descriptor is.
enum condition {
    IF_DATAGRAM_SOCKET = 0,
    IF_DUPLICATING = 6,
    IF_ADDRESSED = 9,
    IF_FAST_OPEN = 11,
    IF_WATCHED = 13,
    IF_WRITING = 16,
    IF_WRITING_AT = 18,
    IF_AWAITING_PAGES = 20,
    IF_SYNCHRONOUS = 22,
    IF_CLONING = 24,
    IF_UNBLOCKING_OUTPUT = 27,
    IF_ATTACHING = 32,
    IF_ANY_HANDLER = 36,
    IF_OWN_HANDLER = 43,
    IF_NEW_HANDLER = 49,
    IF_TRANSLATED = 51,
    IF_ENDING = 53,
    ALWAYS = 58,
    NEVER = 59,
};

static const struct rule {
    int number;
    enum linux_call_kind kind;
    enum condition condition;
} rules[] = {
    {__NR_write, LINUX_CALL_SEND, IF_WATCHED},
    {__NR_writev, LINUX_CALL_SEND, IF_WATCHED},
    {__NR_sendto, LINUX_CALL_SEND, IF_ADDRESSED},
    {__NR_sendmsg, LINUX_CALL_SEND, IF_FAST_OPEN},
    {__NR_sendmmsg, LINUX_CALL_SEND, IF_WATCHED},
    {__NR_socket, LINUX_CALL_SOCKET, IF_DATAGRAM_SOCKET},
    {__NR_dup, LINUX_CALL_DUPLICATE, IF_WATCHED},
    {__NR_fcntl, LINUX_CALL_DUPLICATE, IF_DUPLICATING},
#ifdef __NR_dup2 // Newer architectures lack it.
    {__NR_dup2, LINUX_CALL_RENUMBER, IF_WATCHED},
#endif
    {__NR_dup3, LINUX_CALL_RENUMBER, IF_WATCHED},
    // The wire cannot read what this call sends, which is as if the socket had left the watched descriptors.
    {__NR_sendfile, LINUX_CALL_RENUMBER, IF_WATCHED},
    {__NR_connect, LINUX_CALL_CONNECT, ALWAYS},
    {__NR_bind, LINUX_CALL_BIND, ALWAYS},
    {__NR_listen, LINUX_CALL_LISTEN, ALWAYS},
    {__NR_getsockname, LINUX_CALL_OWN_ADDRESS, IF_TRANSLATED},
    {__NR_getpeername, LINUX_CALL_PEER_ADDRESS, IF_TRANSLATED},
    {__NR_fsync, LINUX_CALL_SYNC, ALWAYS},
    {__NR_fdatasync, LINUX_CALL_SYNC, ALWAYS},
    {__NR_sync, LINUX_CALL_SYNC, ALWAYS},
    {__NR_syncfs, LINUX_CALL_SYNC, ALWAYS},
    {__NR_msync, LINUX_CALL_SYNC, IF_AWAITING_PAGES},
    {__NR_pwritev2, LINUX_CALL_SYNC, IF_SYNCHRONOUS},
#ifdef __NR_open // Newer architectures lack these.
    {__NR_open, LINUX_CALL_FILE, IF_WRITING},
    {__NR_creat, LINUX_CALL_FILE, ALWAYS},
    {__NR_rename, LINUX_CALL_FILE, ALWAYS},
    {__NR_link, LINUX_CALL_FILE, ALWAYS},
    {__NR_unlink, LINUX_CALL_FILE, ALWAYS},
    {__NR_mkdir, LINUX_CALL_FILE, ALWAYS},
#endif
    {__NR_openat, LINUX_CALL_FILE, IF_WRITING_AT},
    {__NR_openat2, LINUX_CALL_FILE, ALWAYS},
    {__NR_renameat, LINUX_CALL_FILE, ALWAYS},
    {__NR_renameat2, LINUX_CALL_FILE, ALWAYS},
    {__NR_linkat, LINUX_CALL_FILE, ALWAYS},
    {__NR_unlinkat, LINUX_CALL_FILE, ALWAYS},
    {__NR_mkdirat, LINUX_CALL_FILE, ALWAYS},
    {__NR_ftruncate, LINUX_CALL_FILE, ALWAYS},
    {__NR_truncate, LINUX_CALL_FILE, ALWAYS},
    {__NR_fallocate, LINUX_CALL_FILE, ALWAYS},
    {__NR_io_setup, LINUX_CALL_FILE, ALWAYS},
    {__NR_pwrite64, LINUX_CALL_WRITE, ALWAYS},
    {__NR_pwritev, LINUX_CALL_WRITE, ALWAYS},
    {__NR_splice, LINUX_CALL_WRITE, ALWAYS},
    {__NR_copy_file_range, LINUX_CALL_WRITE, ALWAYS},
    {__NR_io_submit, LINUX_CALL_WRITE, ALWAYS},
    {__NR_ioctl, LINUX_CALL_OUTPUT_MODE, IF_UNBLOCKING_OUTPUT},
    {__NR_uname, LINUX_CALL_HOST_NAME, ALWAYS},
    // io_uring could connect and send without any of the calls above, so this call is suspended to be refused.
    {__NR_io_uring_setup, LINUX_CALL_RING_SETUP, ALWAYS},
    {__NR_rt_sigaction, LINUX_CALL_SIGNALS, IF_OWN_HANDLER},
    {__NR_setitimer, LINUX_CALL_SIGNALS, ALWAYS},
    {__NR_timer_create, LINUX_CALL_SIGNALS, ALWAYS},
    {__NR_ptrace, LINUX_CALL_SIGNALS, IF_ATTACHING},
    {__NR_kill, LINUX_CALL_KILL, IF_ENDING},
    {__NR_pidfd_send_signal, LINUX_CALL_KILL, IF_ENDING},

    // These calls have a rule above. In a filter with both kinds, the later rule counts.
    {__NR_write, LINUX_CALL_WRITE, ALWAYS},
    {__NR_writev, LINUX_CALL_WRITE, ALWAYS},
    {__NR_pwritev2, LINUX_CALL_WRITE, ALWAYS},
    {__NR_sendfile, LINUX_CALL_WRITE, ALWAYS},
    {__NR_fallocate, LINUX_CALL_WRITE, ALWAYS},
    {__NR_ioctl, LINUX_CALL_WRITE, IF_CLONING},
    {__NR_rt_sigaction, LINUX_CALL_ALL_SIGNALS, IF_ANY_HANDLER},
    {__NR_setitimer, LINUX_CALL_ALL_SIGNALS, NEVER},
    {__NR_timer_create, LINUX_CALL_ALL_SIGNALS, NEVER},
    {__NR_ptrace, LINUX_CALL_TRACING, IF_ATTACHING},
};

enum { RULE_COUNT = sizeof rules / sizeof *rules };

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
// Compares at the place `here`, and goes on at the place `yes` or `no`.
#define BRANCH(here, comparison, value, yes, no) \
    BPF_JUMP(BPF_JMP | comparison | BPF_K, value, (yes) - (here) - 1, (no) - (here) - 1)

static const struct sock_filter conditions[] = {
    [IF_DATAGRAM_SOCKET] = LOAD(args[0]),
    BRANCH(1, BPF_JEQ, AF_INET, 3, 2),
    BRANCH(2, BPF_JEQ, AF_INET6, 3, NEVER),
    LOAD(args[1]),
    BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~(SOCK_NONBLOCK | SOCK_CLOEXEC)),
    BRANCH(5, BPF_JEQ, SOCK_DGRAM, ALWAYS, NEVER),

    [IF_DUPLICATING] = LOAD(args[1]),
    BRANCH(7, BPF_JEQ, F_DUPFD, IF_WATCHED, 8),
    BRANCH(8, BPF_JEQ, F_DUPFD_CLOEXEC, IF_WATCHED, NEVER),

    [IF_ADDRESSED] = LOAD(args[5]),
    BRANCH(10, BPF_JEQ, 0, IF_WATCHED, ALWAYS),

    [IF_FAST_OPEN] = LOAD(args[2]),
    BRANCH(12, BPF_JSET, MSG_FASTOPEN, ALWAYS, IF_WATCHED),

    [IF_WATCHED] = LOAD(args[0]),
    BRANCH(14, BPF_JGE, LINUX_FIRST_WATCHED_DESCRIPTOR, 15, NEVER),
    BRANCH(15, BPF_JGT, LINUX_LAST_WATCHED_DESCRIPTOR, NEVER, ALWAYS),

    [IF_WRITING] = LOAD(args[1]),
    BRANCH(17, BPF_JSET, O_WRONLY | O_RDWR, ALWAYS, NEVER),

    [IF_WRITING_AT] = LOAD(args[2]),
    BRANCH(19, BPF_JSET, O_WRONLY | O_RDWR, ALWAYS, NEVER),

    [IF_AWAITING_PAGES] = LOAD(args[2]),
    BRANCH(21, BPF_JSET, MS_SYNC, ALWAYS, NEVER),

    [IF_SYNCHRONOUS] = LOAD(args[5]),
    BRANCH(23, BPF_JSET, RWF_SYNC | RWF_DSYNC, ALWAYS, NEVER),

    [IF_CLONING] = LOAD(args[1]),
    BRANCH(25, BPF_JEQ, FICLONE, ALWAYS, 26),
    BRANCH(26, BPF_JEQ, FICLONERANGE, ALWAYS, IF_UNBLOCKING_OUTPUT),

    [IF_UNBLOCKING_OUTPUT] = LOAD(args[1]),
    BRANCH(28, BPF_JEQ, FIONBIO, 29, NEVER),
    LOAD(args[0]),
    BRANCH(30, BPF_JEQ, STDOUT_FILENO, ALWAYS, 31),
    BRANCH(31, BPF_JEQ, STDERR_FILENO, ALWAYS, NEVER),

    [IF_ATTACHING] = LOAD(args[0]),
    BRANCH(33, BPF_JEQ, PTRACE_TRACEME, ALWAYS, 34),
    BRANCH(34, BPF_JEQ, PTRACE_ATTACH, ALWAYS, 35),
    BRANCH(35, BPF_JEQ, PTRACE_SEIZE, ALWAYS, NEVER),

    // The signals that come from other processes, and whose handlers usually do not end the program, such as SIGHUP for
    // a reload. All numbers above SIGSYS are real-time signals.
    [IF_ANY_HANDLER] = LOAD(args[0]),
    BRANCH(37, BPF_JGT, SIGSYS, IF_NEW_HANDLER, 38),
    BRANCH(38, BPF_JEQ, SIGHUP, IF_NEW_HANDLER, 39),
    BRANCH(39, BPF_JEQ, SIGUSR1, IF_NEW_HANDLER, 40),
    BRANCH(40, BPF_JEQ, SIGUSR2, IF_NEW_HANDLER, 41),
    BRANCH(41, BPF_JEQ, SIGURG, IF_NEW_HANDLER, 42),
    BRANCH(42, BPF_JEQ, SIGWINCH, IF_NEW_HANDLER, IF_OWN_HANDLER),

    // The signals of a program's own children, descriptors and timers.
    [IF_OWN_HANDLER] = LOAD(args[0]),
    BRANCH(44, BPF_JEQ, SIGCHLD, IF_NEW_HANDLER, 45),
    BRANCH(45, BPF_JEQ, SIGIO, IF_NEW_HANDLER, 46),
    BRANCH(46, BPF_JEQ, SIGALRM, IF_NEW_HANDLER, 47),
    BRANCH(47, BPF_JEQ, SIGVTALRM, IF_NEW_HANDLER, 48),
    BRANCH(48, BPF_JEQ, SIGPROF, IF_NEW_HANDLER, NEVER),

    [IF_NEW_HANDLER] = LOAD(args[1]),
    BRANCH(50, BPF_JEQ, 0, NEVER, ALWAYS),

    [IF_TRANSLATED] = LOAD(args[3]),
    BRANCH(52, BPF_JEQ, LINUX_UNTRANSLATED, NEVER, ALWAYS),

    // SIGURG, SIGUSR1 and SIGCHLD pass unchecked, because servers such as PostgreSQL send them constantly to their own
    // processes. Signal 0 only tests whether a process exists.
    [IF_ENDING] = LOAD(args[1]),
    BRANCH(54, BPF_JEQ, 0, NEVER, 55),
    BRANCH(55, BPF_JEQ, SIGURG, NEVER, 56),
    BRANCH(56, BPF_JEQ, SIGUSR1, NEVER, 57),
    BRANCH(57, BPF_JEQ, SIGCHLD, NEVER, ALWAYS),

    [ALWAYS] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    [NEVER] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
};

// Runs the instructions of a condition, as the kernel does.
static int holds(enum condition condition, const struct linux_call *call) {
    uint32_t value = 0;
    int place = condition;
    for (; place < ALWAYS; place++) {
        const struct sock_filter *step = &conditions[place];
        switch (step->code) {
        case BPF_ALU | BPF_AND | BPF_K: value &= step->k; break;
        case BPF_JMP | BPF_JEQ | BPF_K: place += value == step->k ? step->jt : step->jf; break;
        case BPF_JMP | BPF_JGE | BPF_K: place += value >= step->k ? step->jt : step->jf; break;
        case BPF_JMP | BPF_JGT | BPF_K: place += value > step->k ? step->jt : step->jf; break;
        case BPF_JMP | BPF_JSET | BPF_K: place += value & step->k ? step->jt : step->jf; break;
        default: value = (uint32_t)call->arguments[(step->k - offsetof(struct seccomp_data, args)) / sizeof(uint64_t)];
        }
    }
    return place == ALWAYS;
}

enum linux_call_kind linux_kind_of_call(const struct linux_call *call) {
    for (const struct rule *rule = rules; rule < rules + RULE_COUNT; rule++) {
        if (rule->number == call->number && holds(rule->condition, call)) return rule->kind;
    }
    return LINUX_CALL_OTHER;
}

// Returns when a filter of these kinds suspends a call.
static enum condition condition_of(int number, unsigned kinds) {
    for (int index = RULE_COUNT - 1; index >= 0; index--) {
        if (rules[index].number == number && kinds & 1U << rules[index].kind) return rules[index].condition;
    }
    return NEVER;
}

int linux_filter_suspends(unsigned kinds, const struct linux_call *call) { return holds(condition_of(call->number, kinds), call); }

enum { FIRST_RULE = 3, FIRST_CONDITION = FIRST_RULE + RULE_COUNT, INSTRUCTION_COUNT = FIRST_CONDITION + NEVER + 1 };
_Static_assert(INSTRUCTION_COUNT * sizeof(struct sock_filter) <= LINUX_FILTER_BYTES, "the filter has to fit");

size_t linux_write_filter(unsigned kinds, void *buffer) {
#ifdef NATIVE_ARCHITECTURE
    struct sock_filter *code = buffer;
    code[0] = (struct sock_filter)LOAD(arch);
    code[1] = (struct sock_filter)BRANCH(1, BPF_JEQ, NATIVE_ARCHITECTURE, 2, FIRST_CONDITION + NEVER);
    code[2] = (struct sock_filter)LOAD(nr);
    for (int here = FIRST_RULE; here < FIRST_CONDITION; here++) {
        const struct rule *rule = &rules[here - FIRST_RULE];
        int yes = FIRST_CONDITION + condition_of(rule->number, kinds);
        int no = here + 1 < FIRST_CONDITION ? here + 1 : FIRST_CONDITION + NEVER;
        code[here] = (struct sock_filter)BRANCH(here, BPF_JEQ, rule->number, yes, no);
    }
    for (int place = 0; place <= NEVER; place++) code[FIRST_CONDITION + place] = conditions[place];
    return INSTRUCTION_COUNT * sizeof *code;
#else
    return 0;
#endif
}

int linux_install_filter(unsigned kinds) {
    struct sock_filter code[INSTRUCTION_COUNT];
    // The kernel refuses the empty filter of an unknown architecture with EINVAL.
    struct sock_fprog program = {linux_write_filter(kinds, code) / sizeof *code, code};
    unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    for (const unsigned long *optional = signal_flags;; optional++) {
        int listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags | *optional, &program);
        if (listener >= 0 || errno != EINVAL || *optional == 0) return listener;
    }
}

int linux_install_own_filter(unsigned kinds) {
    int listener = linux_install_filter(kinds);
    if (listener >= 0 || errno != EACCES) return listener;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 ? linux_install_filter(kinds) : -1;
}

int linux_restarts_suspended_calls(void) {
    // The kernel checks the flags before it reads the missing program.
    unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | signal_flags[0];
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, NULL) < 0 && errno == EFAULT;
}
