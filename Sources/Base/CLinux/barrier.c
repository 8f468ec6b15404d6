#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Mount namespaces.
//
// glibc has wrappers for the newer calls on mounts only since 2.36, and some versions of its <sys/mount.h> conflict with
// the kernel's <linux/mount.h>. So this file includes only the kernel's header, and makes all these calls directly.

static int change_mount(const char *source, const char *target, unsigned long flags) {
    return (int)syscall(SYS_mount, source, target, NULL, flags, NULL);
}

// What the parent shares with the child that makes the namespace.
struct making {
    char *const *protected;
    char *const *writable;
    struct linux_barrier *barrier;
    // The lines for uid_map and gid_map; empty for root, who needs no user namespace.
    char user_map[32];
    char group_map[32];
    int code;
};

static int write_text(const char *path, const char *text) {
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0) return -1;
    ssize_t count = write(file, text, strlen(text));
    int code = errno;
    close(file);
    errno = code;
    return count < 0 ? -1 : 0;
}

static int enter_new_namespaces(struct making *making) {
    if (making->user_map[0] == 0) return unshare(CLONE_NEWNS);
    if (unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return -1;
    if (write_text("/proc/self/setgroups", "deny") != 0) return -1;
    if (write_text("/proc/self/uid_map", making->user_map) != 0) return -1;
    if (write_text("/proc/self/gid_map", making->group_map) != 0) return -1;
    return making->barrier->users = open("/proc/self/ns/user", O_RDONLY | O_CLOEXEC);
}

static int protect(char *const *paths) {
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    for (; *paths != NULL; paths++) {
        // The kernel can make only a whole mount read-only, so bind each path onto itself first. "/" is a mount
        // already, and processes would not see a second mount on top of it.
        if (strcmp(*paths, "/") != 0 && change_mount(*paths, *paths, MS_BIND | MS_REC) != 0) return -1;
        if (syscall(SYS_mount_setattr, AT_FDCWD, *paths, AT_RECURSIVE, &read_only, sizeof read_only) != 0) return -1;
    }
    return 0;
}

// Clones the mounts of each writable path before anything is read-only, and puts the clones on top afterwards.
static int protect_except(char *const *protected, char *const *writable) {
    if (*writable == NULL) return protect(protected);
    int tree = (int)syscall(SYS_open_tree, AT_FDCWD, *writable, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
    if (tree < 0) return -1;
    int result = protect_except(protected, writable + 1);
    if (result == 0) result = (int)syscall(SYS_move_mount, tree, "", AT_FDCWD, *writable, MOVE_MOUNT_F_EMPTY_PATH);
    int code = errno;
    close(tree);
    errno = code;
    return result;
}

// Runs with the memory and the descriptors of the parent, which is suspended. The descriptors keep the namespaces alive.
static int make_namespace(void *argument) {
    struct making *making = argument;
    struct linux_barrier *barrier = making->barrier;
    // MS_SLAVE keeps our mounts out of the parent's namespace.
    int is_made = enter_new_namespaces(making) >= 0 && change_mount(NULL, "/", MS_REC | MS_SLAVE) == 0
        && protect_except(making->protected, making->writable) == 0
        && (barrier->root = open("/", O_PATH | O_CLOEXEC)) >= 0
        && (barrier->mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC)) >= 0;
    // Test setns as well: a sandbox may allow an ordinary user to create a namespace, but not to enter it.
    making->code = is_made && setns(barrier->mounts, CLONE_NEWNS) == 0 ? 0 : errno;
    _exit(0);
}

int linux_make_mount_barrier(char *const *protected, char *const *writable, struct linux_barrier *barrier) {
    static const size_t stack_bytes = 64 << 10;
    // The initial error code is the result if a seccomp filter kills the child before it can report.
    struct making making = {.protected = protected, .writable = writable, .barrier = barrier, .code = EPERM};
    if (geteuid() != 0) {
        snprintf(making.user_map, sizeof making.user_map, "%u %u 1", geteuid(), geteuid());
        snprintf(making.group_map, sizeof making.group_map, "%u %u 1", getegid(), getegid());
    }
    void *stack = mmap(NULL, stack_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED) return errno;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    int flags = CLONE_VM | CLONE_VFORK | CLONE_FILES | SIGCHLD;
    pid_t pid = clone(make_namespace, (char *)stack + stack_bytes, flags, &making);
    int code = pid < 0 ? errno : making.code;
    if (pid > 0) waitpid(pid, NULL, 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    munmap(stack, stack_bytes);
    return code;
}

// Landlock.

// The right to move or link a file into another folder. Kernel headers before Linux 5.19 (Landlock version 2) do not
// define this constant.
#ifndef LANDLOCK_ACCESS_FS_REFER
#define LANDLOCK_ACCESS_FS_REFER (1ULL << 13)
#endif

// The right to truncate a file. Kernel headers before Linux 6.2 (Landlock version 3) do not define this constant.
#ifndef LANDLOCK_ACCESS_FS_TRUNCATE
#define LANDLOCK_ACCESS_FS_TRUNCATE (1ULL << 14)
#endif

static long landlock_version(void) {
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

static uint64_t file_rights(void) {
    return LANDLOCK_ACCESS_FS_WRITE_FILE | (landlock_version() >= 3 ? LANDLOCK_ACCESS_FS_TRUNCATE : 0);
}

static uint64_t folder_rights(void) {
    return file_rights() | LANDLOCK_ACCESS_FS_REMOVE_DIR | LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_MAKE_CHAR
        | LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_MAKE_SOCK
        | LANDLOCK_ACCESS_FS_MAKE_FIFO | LANDLOCK_ACCESS_FS_MAKE_BLOCK | LANDLOCK_ACCESS_FS_MAKE_SYM
        | LANDLOCK_ACCESS_FS_REFER;
}

// Version 1 of Landlock, before Linux 5.19, lacks LANDLOCK_ACCESS_FS_REFER, so the call fails there. That is wanted: it
// would forbid every rename between two folders, which right programs need.
int linux_make_ruleset(void) {
    struct landlock_ruleset_attr rights = {.handled_access_fs = folder_rights()};
    return (int)syscall(SYS_landlock_create_ruleset, &rights, sizeof rights, 0);
}

int linux_allow_writes(int ruleset, const char *path) {
    struct landlock_path_beneath_attr rule = {.parent_fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC)};
    if (rule.parent_fd < 0) return -1;
    struct stat status;
    int result = fstat(rule.parent_fd, &status);
    if (result == 0 && !S_ISLNK(status.st_mode)) {
        rule.allowed_access = S_ISDIR(status.st_mode) ? folder_rights() : file_rights();
        result = (int)syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    }
    int code = errno;
    close(rule.parent_fd);
    errno = code;
    return result;
}

// Both kinds.

int linux_enter_barrier(const struct linux_barrier *barrier) {
    if (barrier->users >= 0 && setns(barrier->users, CLONE_NEWUSER) != 0) return -1;
    if (barrier->mounts >= 0) {
        // setns(2) changes to the root of the namespace, which lies outside a chroot.
        if (setns(barrier->mounts, CLONE_NEWNS) != 0 || fchdir(barrier->root) != 0 || chroot(".") != 0) return -1;
    }
    if (barrier->ruleset < 0) return 0;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return -1;
    return (int)syscall(SYS_landlock_restrict_self, barrier->ruleset, 0);
}
