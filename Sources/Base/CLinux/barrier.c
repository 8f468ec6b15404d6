#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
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

static int mount_new(const char *type, const char *target, const char *options) {
    return (int)syscall(SYS_mount, type, target, type, 0, options);
}

static int make_read_only(int folder, const char *path) {
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    return (int)syscall(SYS_mount_setattr, folder, path, AT_RECURSIVE | AT_EMPTY_PATH, &read_only, sizeof read_only);
}

// What the parent shares with the child that makes the namespace.
struct making {
    const struct linux_mount *mounts;
    int count;
    // For each of the mounts a detached clone of its source, or -1.
    int *trees;
    const char *scratch;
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

// Covers a folder with a layer in the working directory, which takes all changes.
static int overlay(const char *folder, int number) {
    char upper[32], work[32], options[160];
    snprintf(upper, sizeof upper, "upper-%d", number);
    snprintf(work, sizeof work, "work-%d", number);
    struct stat status;
    if (stat(folder, &status) != 0 || mkdir(upper, 0700) != 0 || mkdir(work, 0700) != 0) return -1;
    // The top of an overlay has the owner and the mode of the upper folder.
    if (chown(upper, status.st_uid, status.st_gid) != 0 || chmod(upper, status.st_mode) != 0) return -1;
    // The options would need escapes for a path with a comma or a colon.
    int lower = open(folder, O_PATH | O_CLOEXEC);
    if (lower < 0) return -1;
    snprintf(options, sizeof options, "lowerdir=/proc/self/fd/%d,upperdir=%s,workdir=%s,userxattr", lower, upper, work);
    int result = mount_new("overlay", folder, options);
    close(lower);
    return result;
}

// Clones the sources of those mounts that are overlaid, or of all others. Skips a source that has vanished.
static int clone_sources(struct making *making, int overlaid) {
    int has_scratch = 0;
    for (int index = 0; index < making->count; index++) {
        const struct linux_mount *mount = &making->mounts[index];
        if ((mount->access == LINUX_MOUNT_OVERLAID) != overlaid) continue;
        if (overlaid) {
            has_scratch = has_scratch || (mount_new("tmpfs", making->scratch, NULL) == 0 && chdir(making->scratch) == 0);
            if (has_scratch) overlay(mount->source, index);
        }
        int flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE;
        int tree = making->trees[index] = (int)syscall(SYS_open_tree, AT_FDCWD, mount->source, flags);
        if (tree < 0 && errno != ENOENT) return -1;
        if (tree >= 0 && mount->access == LINUX_MOUNT_READ_ONLY && make_read_only(tree, "") != 0) return -1;
    }
    return 0;
}

// The sources are cloned before anything hides them or makes them read-only.
static int arrange_mounts(struct making *making) {
    // MS_SLAVE keeps our mounts out of the parent's namespace.
    if (syscall(SYS_mount, NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0) return -1;
    if (clone_sources(making, 0) != 0 || clone_sources(making, 1) != 0 || make_read_only(AT_FDCWD, "/") != 0) return -1;
    for (int index = 0; index < making->count; index++) {
        int tree = making->trees[index];
        const char *target = making->mounts[index].target;
        if (tree >= 0 && syscall(SYS_move_mount, tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) != 0) return -1;
    }
    return 0;
}

// Runs with the memory and the descriptors of the parent, which is suspended. The descriptors keep the namespaces alive.
static int make_namespace(void *argument) {
    struct making *making = argument;
    struct linux_barrier *barrier = making->barrier;
    int is_made = enter_new_namespaces(making) >= 0 && arrange_mounts(making) == 0
        && (barrier->root = open("/", O_PATH | O_CLOEXEC)) >= 0
        && (barrier->mounts = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC)) >= 0;
    // Test setns as well: a sandbox may allow an ordinary user to create a namespace, but not to enter it.
    making->code = is_made && setns(barrier->mounts, CLONE_NEWNS) == 0 ? 0 : errno;
    _exit(0);
}

int linux_make_mount_barrier(const struct linux_mount *mounts, int count, const char *scratch, struct linux_barrier *barrier) {
    static const size_t stack_bytes = 64 << 10;
    int trees[count + 1];
    memset(trees, -1, sizeof trees);
    // The initial error code is the result if a seccomp filter kills the child before it can report.
    struct making making = {.mounts = mounts, .count = count, .trees = trees, .scratch = scratch, .barrier = barrier, .code = EPERM};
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
    for (int index = 0; index < count; index++) {
        if (trees[index] >= 0) close(trees[index]);
    }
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

// Datagrams.

// What one program of a machine sends to another passes the loopback, whatever the addresses.
int linux_drop_foreign_datagrams(int socket) {
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, SKF_AD_OFF + SKF_AD_IFINDEX),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, LINUX_LOOPBACK_DEVICE, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = {sizeof code / sizeof *code, code};
    return setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program);
}
