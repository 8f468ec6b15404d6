#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// What parent and child share while the child runs in the parent's memory.
struct start {
    const struct linux_spawn *wanted;
    pid_t parent;
    int intercepted;
    int code;
    const char *step;
};

static int fail(struct start *start, const char *step) {
    start->code = errno != 0 ? errno : EIO;
    start->step = step;
    _exit(127);
}

static int intercept(struct start *start) {
    // Allow any process to trace this one, so that a later daemon, which is not the parent, and the wire process can read the
    // arguments of its calls. The call fails on a kernel without Yama, where no permission is needed.
    prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY, 0, 0, 0);
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return fail(start, "prctl");
    // Install the filter while the child still shares the parent's descriptor table, so that the parent gets the
    // filter's descriptor. With a launcher program that installs the filter, a start would take four times as long.
    start->intercepted = linux_install_filter(start->wanted->intercepts);
    if (start->intercepted < 0) return fail(start, "seccomp");
    // This empty range closes nothing, but gives the child its own descriptor table. unshare(2) is only the fallback
    // for kernels before 5.9, because Docker's default profile refuses it.
    if (close_range(~0U, ~0U, CLOSE_RANGE_UNSHARE) != 0 && unshare(CLONE_FILES) != 0) return fail(start, "close_range");
    return 0;
}

static int set_up_descriptors(const struct linux_spawn *wanted) {
    int count = wanted->descriptor_count;
    for (int index = 0; index < count; index++) {
        if (dup2(wanted->descriptors[index], index) < 0) return -1;
    }
    closefrom(count);
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return -1;
    limit.rlim_cur = wanted->open_files < limit.rlim_max ? wanted->open_files : limit.rlim_max;
    return setrlimit(RLIMIT_NOFILE, &limit);
}

// Runs in the memory of the parent, which is suspended until exec or exit. All signals are blocked.
static int run_child(void *argument) {
    struct start *start = argument;
    const struct linux_spawn *wanted = start->wanted;
    struct sigaction by_default = {.sa_handler = SIG_DFL};
    // Reset every signal. The call fails harmlessly for SIGKILL, SIGSTOP and the signals that the C library reserves.
    for (int number = 1; number < _NSIG; number++) sigaction(number, &by_default, NULL);
    if (linux_enter_barrier(&wanted->barrier) != 0) return fail(start, "enter the write barrier for");
    if (wanted->ends_with_parent) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) != 0) return fail(start, "prctl");
        // PR_SET_PDEATHSIG races with the parent's death: if the parent died before the prctl call above, the kernel
        // never sends the signal. The child then has a new parent, and has to exit by itself.
        if (getppid() != start->parent) _exit(127);
    }
    if (wanted->intercepts) intercept(start);
    if (set_up_descriptors(wanted) != 0) return fail(start, "dup2");
    if (chdir(wanted->directory) != 0) return fail(start, "chdir");
    if (wanted->standing == LINUX_SESSION_LEADER && setsid() < 0) return fail(start, "setsid");
    if (wanted->standing == LINUX_GROUP_LEADER && setpgid(0, 0) != 0) return fail(start, "setpgid");
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve(wanted->executable, wanted->arguments, wanted->environment);
    return fail(start, "execve");
}

static int spawn(const struct linux_spawn *wanted, struct linux_spawned *spawned, const char **step) {
    static const size_t stack_bytes = 64 << 10;
    struct start start = {.wanted = wanted, .intercepted = -1, .parent = wanted->ends_with_parent ? getpid() : 0};
    *spawned = (struct linux_spawned){.pid = -1, .process = -1, .intercepted = -1};
    *step = "clone";
    void *stack = mmap(NULL, stack_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED) return errno;
    sigset_t all, before;
    sigfillset(&all);
    // Block all signals, because a handler that ran in the child would change the parent's memory.
    pthread_sigmask(SIG_BLOCK, &all, &before);
    int flags = CLONE_VM | CLONE_VFORK | CLONE_PIDFD | SIGCHLD | (wanted->intercepts ? CLONE_FILES : 0);
    pid_t pid = clone(run_child, (char *)stack + stack_bytes, flags, &start, &spawned->process);
    int code = pid < 0 ? errno : start.code;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    munmap(stack, stack_bytes);
    if (code == 0) {
        spawned->pid = pid;
        spawned->intercepted = start.intercepted;
        return 0;
    }
    if (pid < 0) return code;
    *step = start.step;
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    close(spawned->process);
    if (start.intercepted >= 0) close(start.intercepted);
    return code;
}

static int is_watched(int descriptor) {
    return LINUX_FIRST_WATCHED_DESCRIPTOR <= descriptor && descriptor <= LINUX_LAST_WATCHED_DESCRIPTOR;
}

// Returns a descriptor that the child can safely pass to dup2: the given one, or else a duplicate that the caller has
// to close. Returns -1 and sets errno if duplicating fails.
// The number lies above all targets, so that no target overwrites a source. It is not watched, because the filter would
// suspend that dup2 until the parent answers, while the parent waits for the child's exec.
static int safe_source(int descriptor, const struct linux_spawn *wanted) {
    if (descriptor >= wanted->descriptor_count && !(wanted->intercepts && is_watched(descriptor))) return descriptor;
    int copy = fcntl(descriptor, F_DUPFD_CLOEXEC, wanted->descriptor_count);
    if (!wanted->intercepts || !is_watched(copy)) return copy;
    close(copy);
    copy = fcntl(descriptor, F_DUPFD_CLOEXEC, LINUX_LAST_WATCHED_DESCRIPTOR + 1);
    // EINVAL means that the limit on open files allows no such number.
    if (copy < 0 && errno == EINVAL) errno = EMFILE;
    return copy;
}

int linux_spawn(const struct linux_spawn *wanted, struct linux_spawned *spawned, const char **step) {
    int sources[wanted->descriptor_count];
    int count = 0;
    while (count < wanted->descriptor_count && (sources[count] = safe_source(wanted->descriptors[count], wanted)) >= 0) count++;
    struct linux_spawn safe = *wanted;
    safe.descriptors = sources;
    *step = "dup2";
    int code = count < wanted->descriptor_count ? errno : spawn(&safe, spawned, step);
    for (int index = 0; index < count; index++) {
        if (sources[index] != wanted->descriptors[index]) close(sources[index]);
    }
    return code;
}

int linux_continue_in_background(int exit_code) {
    pid_t copy = fork();
    if (copy > 0) _exit(exit_code);
    return copy < 0 ? -1 : daemon(1, 0);
}

pid_t linux_fork(int death_signal, int adopts_orphans) {
    pid_t parent = getpid(), child = fork();
    if (child != 0) return child;
    // Neither call can fail with valid arguments.
    prctl(PR_SET_CHILD_SUBREAPER, adopts_orphans, 0, 0, 0);
    prctl(PR_SET_PDEATHSIG, death_signal, 0, 0, 0);
    if (getppid() != parent) raise(death_signal);
    return 0;
}

void linux_close_others(int kept) {
    for (int number = 3; number < kept; number++) close(number);
    closefrom(kept < 3 ? 3 : kept + 1);
}

void linux_copy_limits(pid_t source) {
    struct rlimit limit;
    for (int resource = 0; resource < RLIM_NLIMITS; resource++) {
        if (prlimit(source, resource, NULL, &limit) == 0) setrlimit(resource, &limit);
    }
}
