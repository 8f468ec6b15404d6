// The Linux interfaces that Swift's Glibc module leaves out. What the system's headers show without _GNU_SOURCE is
// included here, and what they hide behind it is forwarded in CLinux.c.
//
// This target has to compile with the headers of glibc 2.34 and Linux 5.14, which .ci/other-systems checks. So a call
// whose wrapper is newer goes through syscall(2), and a newer constant is defined in the file that uses it.
#pragma once

#include <malloc.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/types.h>
#include <sys/xattr.h>
#include <time.h>

/// Waits for events with epoll_pwait2(2), whose timeout has a precision of nanoseconds. If `timeout` is NULL, it waits
/// until an event arrives. Returns the number of events. On failure, returns -1 and sets errno.
int linux_epoll_wait_exactly(int epoll, struct epoll_event *events, int capacity, const struct timespec *timeout);

/// Opens a pidfd, which is a file descriptor that refers to a process, with pidfd_open(2). Returns the descriptor. On
/// failure, returns -1 and sets errno.
int linux_open_process(pid_t pid);

/// Sends a signal with pidfd_send_signal(2). `process` is a pidfd. Returns 0. On failure, returns -1 and sets errno.
int linux_signal_process(int process, int signal);

/// Waits for a child process with waitid(2), and stores its status in `info`. `process` is a pidfd. Returns 0. On
/// failure, returns -1 and sets errno.
int linux_wait_for_process(int process, siginfo_t *info, int options);

/// accept4(2) with SOCK_NONBLOCK and SOCK_CLOEXEC.
int linux_accept_nonblocking(int listener);

/// The fourth argument with which `getsockname` and `getpeername` pass the wire's filter. Linux ignores that argument.
#define LINUX_UNTRANSLATED 0x756e7472

/// getsockname(2) and getpeername(2) with the addresses that the kernel has, even where the wire translates them.
int linux_actual_own_address(int socket, struct sockaddr *address, socklen_t *length);
int linux_actual_peer_address(int socket, struct sockaddr *address, socklen_t *length);

/// SO_PEERCRED of a connected Unix socket: 0, or -1 and errno.
int linux_peer_credentials(int socket, pid_t *pid, uid_t *uid);

/// Finds the user of a TCP socket of this machine by its own address and that of the other end, with sock_diag(7): 0, or
/// -1 and errno. ENOENT if no process holds such a socket, or if the kernel cannot tell.
int linux_tcp_user(const struct sockaddr *own, const struct sockaddr *other, uid_t *uid);

/// Exits with this code, and returns 0 in a copy of the process that has no terminal and no standard streams; or -1 and errno.
int linux_continue_in_background(int exit_code);

/// fork(2), with a child that gets a signal when its parent exits, and that may be a subreaper (prctl(2)).
pid_t linux_fork(int death_signal, int adopts_orphans);

/// Closes all descriptors above the standard streams, except one.
void linux_close_others(int kept);

/// Gives the calling process the resource limits of another one, as far as it may have them.
void linux_copy_limits(pid_t source);

/// SIOCOUTQ: the bytes of a stream socket that its peer has not acknowledged, or -1 and errno.
int linux_unacknowledged_bytes(int socket);

/// getrandom(2) from the urandom source.
ssize_t linux_random(void *bytes, size_t count);

/// The symbolic name of an errno ("EADDRINUSE"), or NULL.
const char *linux_error_name(int code);

/// The English description of an errno ("Address already in use"), or NULL.
const char *linux_error_description(int code);

/// The environment of this process: NULL-terminated "NAME=value" strings.
char **linux_environment(void);

/// Opens a folder for reading by its name in another: a descriptor, or -1 and errno. ELOOP or ENOTDIR for a symbolic link,
/// EXDEV where something is mounted.
int linux_open_folder(int parent, const char *name);

/// fallocate(2) with FALLOC_FL_COLLAPSE_RANGE: takes bytes out of a file's beginning.
int linux_collapse_start(int file, off_t bytes);

/// fallocate(2) with FALLOC_FL_PUNCH_HOLE and FALLOC_FL_KEEP_SIZE.
int linux_release_range(int file, off_t start, off_t bytes);

/// lseek(2) with SEEK_DATA.
off_t linux_next_data(int file, off_t offset);

/// copy_file_range(2) from an offset to the target's own position.
ssize_t linux_copy_range(int source, off_t offset, int target, size_t bytes);

/// syncfs(2).
int linux_sync_file_system(int file);

/// sendfile(2) between the positions of two files.
ssize_t linux_send_file(int source, int target, size_t bytes);

/// open(2) with O_TMPFILE: a new file without a name, for reading and writing.
int linux_open_unnamed(const char *folder);

/// statx(2) for the time when a file was made, in milliseconds since 1970; -1 if that is unknown.
int64_t linux_birth_milliseconds(const char *path);

/// The kernel function in which a system call waits, as /proc/PID/wchan would name it; NULL if it depends on more.
const char *linux_waiting_function(long call);

// Barriers, which keep a child from writing to some paths.

/// The descriptors of a barrier, each -1 if it is not used, and closed on exec.
struct linux_barrier {
    /// A mount namespace, the root folder in it, and the user namespace that owns it.
    int mounts;
    int root;
    int users;
    /// A ruleset of landlock(7).
    int ruleset;
};

enum linux_mount_access {
    LINUX_MOUNT_READ_ONLY,
    LINUX_MOUNT_WRITABLE,
    /// Writes go to a layer in memory. If the kernel cannot make one, they go to the source.
    LINUX_MOUNT_OVERLAID,
};

/// Shows the file or folder `source` at the path `target`.
struct linux_mount {
    const char *source;
    const char *target;
    enum linux_mount_access access;
};

/// Makes a mount namespace in which everything is read-only, with the `mounts` on top in their order. The layers are
/// mounted on the empty folder `scratch`. Returns 0 or an errno; the caller owns the descriptors in either case.
int linux_make_mount_barrier(const struct linux_mount *mounts, int count, const char *scratch, struct linux_barrier *barrier);

/// Makes a ruleset that refuses all writes: a descriptor, or -1 and errno.
int linux_make_ruleset(void);

/// Allows writes to a file, or below a folder. Follows no link. 0, or -1 and errno.
int linux_allow_writes(int ruleset, const char *path);

/// Puts the calling process behind a barrier: 0, or -1 and errno. Changes its working directory.
int linux_enter_barrier(const struct linux_barrier *barrier);

/// The loopback has this index in every network namespace.
enum { LINUX_LOOPBACK_DEVICE = 1 };

/// Makes a datagram socket drop whatever comes from another machine: 0, or -1 and errno.
int linux_drop_foreign_datagrams(int socket);

// Starting a process.

/// The process group and session of a child.
enum linux_standing {
    /// Stays in the caller's group.
    LINUX_MEMBER,
    LINUX_GROUP_LEADER,
    LINUX_SESSION_LEADER,
};

/// The program that linux_spawn starts, and how.
struct linux_spawn {
    const char *executable;
    /// NULL-terminated, like the environment.
    char *const *arguments;
    char *const *environment;
    const char *directory;
    /// The child gets these as 0, 1, 2 …, and no others.
    const int *descriptors;
    int descriptor_count;
    enum linux_standing standing;
    /// The child's soft limit on open files.
    unsigned long open_files;
    /// The kinds of call that are intercepted in the child and in its descendants, a bit for each linux_call_kind. With
    /// any of them, the child can gain no privileges, so sudo does not work in it.
    unsigned intercepts;
    struct linux_barrier barrier;
    /// Whether the kernel kills the child when the calling thread exits.
    int ends_with_parent;
};

/// A child with its descriptors, all of them closed on exec.
struct linux_spawned {
    pid_t pid;
    /// The pidfd.
    int process;
    /// Where intercepted calls arrive; -1 if none are.
    int intercepted;
};

/// Starts a process and returns when its program runs: 0, or an errno and the name of the call that failed. Signals have
/// their defaults in the child, and none is blocked.
int linux_spawn(const struct linux_spawn *wanted, struct linux_spawned *spawned, const char **step);

// Intercepted calls (seccomp_unotify(2)). Each suspends its thread until it is answered.

/// What a call does. filter.c lists the calls of each kind.
enum linux_call_kind {
    LINUX_CALL_SOCKET,
    LINUX_CALL_DUPLICATE,
    LINUX_CALL_RENUMBER,
    LINUX_CALL_BIND,
    LINUX_CALL_LISTEN,
    LINUX_CALL_CONNECT,
    LINUX_CALL_SEND,
    LINUX_CALL_OWN_ADDRESS,
    LINUX_CALL_PEER_ADDRESS,
    LINUX_CALL_SYNC,
    LINUX_CALL_FILE,
    LINUX_CALL_RING_SETUP,
    LINUX_CALL_WRITE,
    LINUX_CALL_OUTPUT_MODE,
    LINUX_CALL_HOST_NAME,
    LINUX_CALL_SIGNALS,
    LINUX_CALL_ALL_SIGNALS,
    LINUX_CALL_TRACING,
    LINUX_CALL_KILL,
    LINUX_CALL_OTHER,
};

/// The descriptors on which every write is suspended. UDP sockets get these numbers, so that writes to TCP sockets and
/// files need not be suspended. The range ends where select(2) and the usual limit on open files do.
enum { LINUX_FIRST_WATCHED_DESCRIPTOR = 896, LINUX_LAST_WATCHED_DESCRIPTOR = 1023 };

/// A suspended call. Daemon and wire process send these bytes to each other, so the layout must not change.
struct linux_call {
    uint64_t id;
    pid_t thread;
    int number;
    uint64_t arguments[6];
};

/// Suspends the calling thread's calls of these kinds from now on: the descriptor at which they arrive, or -1 and errno.
int linux_install_filter(unsigned kinds);

/// The same, but gives up the rights of setuid programs if the kernel demands that, as it does of all users but root.
int linux_install_own_filter(unsigned kinds);

enum { LINUX_FILTER_BYTES = 2048 };

/// Writes the instructions of that filter into a buffer of LINUX_FILTER_BYTES, and returns their size in bytes.
size_t linux_write_filter(unsigned kinds, void *buffer);

enum linux_call_kind linux_kind_of_call(const struct linux_call *call);

/// Whether a filter of these kinds suspends a call.
int linux_filter_suspends(unsigned kinds, const struct linux_call *call);

/// Whether the kernel repeats a suspended call that a signal has interrupted, as it does since Linux 7.4.
int linux_restarts_suspended_calls(void);

/// Whether the kernel itself would make a call wait now, as it does for a write to a full pipe.
int linux_call_blocks(const struct linux_call *call);

/// What a call of the kinds LINUX_CALL_SIGNALS and LINUX_CALL_ALL_SIGNALS does.
enum linux_signal_effect { LINUX_SIGNAL_HANDLER, LINUX_SIGNAL_TIMER, LINUX_SIGNAL_TRACE_CALLER, LINUX_SIGNAL_TRACE_OTHER };

enum linux_signal_effect linux_effect_on_signals(const struct linux_call *call);

/// Whether a call with the effect LINUX_SIGNAL_HANDLER installs a handler without SA_RESTART; or -1 and errno.
int linux_handler_interrupts(const struct linux_call *call);

/// The name of a thread that `linux_start_guard` has started.
#define LINUX_GUARD_NAME "signal-guard"

/// Starts a thread that traces a process, and makes it repeat the suspended calls that signals interrupt: 0, or an errno.
/// `is_child` tells that the caller is going to reap the process.
int linux_start_guard(pid_t process, int is_child, unsigned kinds);

/// Ends such a thread, and waits until its processes have no tracer.
void linux_end_guard(pid_t thread);

/// How often a wait has failed with EINTR for an ignored signal, only because a guard traces its process.
long linux_stray_interruptions(void);

/// How often a blocking write has returned early for the same reason.
long linux_shortened_writes(void);
/// Returns how many processes SIGTRAP has killed while a guard traced them.
long linux_fatal_traps(void);
/// Returns whether one of those processes was in this process group.
int linux_had_fatal_trap(pid_t group);

/// Whether a call is a blocking write to a pipe or socket that was asked for more bytes than these.
int linux_write_ended_early(const struct linux_call *call, uint64_t written);

/// Whether a call is a blocking write that may have taken only a part of its bytes when its thread was stopped.
int linux_stop_may_shorten_write(const struct linux_call *call);

/// Returns a numeric field of /proc/TID/status, such as Tgid (proc_pid_status(5)); or -1 and errno.
int64_t linux_status_number(pid_t thread, const char *label, int base);

int linux_is_own_thread(pid_t thread);

/// Whether a tracee that has stopped with this status would also stand still without a tracer, as after SIGSTOP.
int linux_is_group_stop(int status);

/// What a call of the kind LINUX_CALL_DUPLICATE asks of the new descriptor.
int linux_duplicate_closes_on_exec(const struct linux_call *call);
int linux_lowest_duplicate(const struct linux_call *call);

/// The process to which a call of the kind LINUX_CALL_KILL sends its signal, or the leader of the group; -1 for all
/// processes; 0 for the caller's own group, and if the process is unknown.
pid_t linux_signalled_process(const struct linux_call *call);

/// What a call of the kinds LINUX_CALL_SYNC, LINUX_CALL_FILE and LINUX_CALL_WRITE does to files.
enum linux_file_effect {
    LINUX_FILE_SYNC_ONE,
    LINUX_FILE_SYNC_ALL,
    LINUX_FILE_SYNC_MAPPED,
    LINUX_FILE_OPEN,
    LINUX_FILE_WRITE,
    LINUX_FILE_RENAME,
    LINUX_FILE_UNLINK,
    LINUX_FILE_LINK,
    LINUX_FILE_MAKE_FOLDER,
    LINUX_FILE_ASYNCHRONOUS,
    LINUX_FILE_TRUNCATE,
    LINUX_FILE_TRUNCATE_BY_NAME,
    LINUX_FILE_ALLOCATE,
};

enum linux_file_effect linux_effect_on_files(const struct linux_call *call);

/// Whether any process has a file open for writing, given a descriptor that only reads it; 0 if the kernel does not tell.
int linux_has_writers(int file);

/// lseek(2) with SEEK_HOLE.
off_t linux_next_hole(int file, off_t offset);

/// The arguments of a call with the effect LINUX_FILE_OPEN, or the folder of another call whose first path is wanted.
struct linux_opening {
    /// The descriptor of the folder in which a relative path begins, or AT_FDCWD.
    int folder;
    int writes, creates, truncates, is_synchronous;
};

/// Reads the arguments from the caller's memory: 0, or -1 and errno.
/// The caller passes a buffer for the path. Swift would import an array in the struct as a huge tuple, which slows the build.
int linux_read_opening(const struct linux_call *call, struct linux_opening *opening, char *path, size_t room);

/// Does the same for the second path of a rename. It sets only the `folder` of `opening`.
int linux_read_new_name(const struct linux_call *call, struct linux_opening *opening, char *path, size_t room);

enum linux_disk_operation {
    LINUX_DISK_NOTHING,
    LINUX_DISK_SYNC,
    LINUX_DISK_SYNC_FILE_SYSTEM,
    LINUX_DISK_SYNC_MEMORY,
    LINUX_DISK_WRITE,
    LINUX_DISK_COPY,
    LINUX_DISK_SPLICE,
    LINUX_DISK_CLONE,
    LINUX_DISK_ALLOCATE,
};

/// The arguments of a call that writes or synchronises.
struct linux_disk_request {
    enum linux_disk_operation operation;
    /// The caller's descriptors. The source is -1 unless the call copies.
    int target, source;
    int64_t offset, source_offset, bytes;
    unsigned flags;
};

enum linux_disk_need { LINUX_NEEDS_NOTHING, LINUX_NEEDS_SPACE, LINUX_NEEDS_SYNC };

/// 1 for all calls but io_submit(2).
int linux_disk_request_count(const struct linux_call *call);

/// Accepts any call. The operation is LINUX_DISK_NOTHING if the arguments are invalid or cannot be read.
struct linux_disk_request linux_read_disk_request(const struct linux_call *call, int index);

/// Returns the file offset of a synchronous or direct write (O_SYNC, O_DSYNC, O_DIRECT), and -1 for any other write.
/// `target` is a duplicate of the request's descriptor.
int64_t linux_offset_of_durable_write(const struct linux_disk_request *request, int target);

/// Takes duplicates of the request's descriptors, and leaves their offsets alone.
enum linux_disk_need linux_need_of_disk_request(const struct linux_disk_request *request, int target, int source);

/// Makes answers faster where the kernel can.
void linux_hasten_answers(int intercepted);

/// An intercepted system call. `id` and `rest` are the kernel's `struct seccomp_notif`. `process` is the pid of the
/// process in which the seccomp filter was installed.
struct linux_first_call {
    uint64_t id;
    uint64_t rest[15];
    pid_t process;
};

/// Maps shared memory, and returns a descriptor through which other processes can read it. Returns -1 and sets errno on
/// failure.
int linux_share_first_call(struct linux_first_call **shared);

/// Takes the next call: 0, or -1 and errno; ENOENT if the thread has been killed meanwhile. The kernel writes the call
/// into `shared` too, unless that is null.
int linux_next_call(int intercepted, struct linux_call *call, struct linux_first_call *shared);

/// Whether the call still waits for an answer. If so, what was read from the thread before belongs to the call.
int linux_call_waits(int intercepted, uint64_t id);

/// Lets the kernel carry the call out: 0, or -1 and errno.
int linux_continue_call(int intercepted, uint64_t id);

/// Ends the call in place of the kernel, with a value or an errno: 0, or -1 and errno.
int linux_end_call(int intercepted, uint64_t id, int64_t value, int code);

/// Gives the caller a duplicate of a descriptor under a watched number: that number, or -1 and errno.
int linux_give_watched_descriptor(int intercepted, const struct linux_call *call, int descriptor, int closes_on_exec);

/// Reads or writes the memory of a process: the number of bytes, or -1 and errno.
ssize_t linux_read_memory(pid_t process, uint64_t address, void *bytes, size_t count);
ssize_t linux_write_memory(pid_t process, uint64_t address, const void *bytes, size_t count);

/// Writes to the memory of a stopped thread, also to its code: 0, or -1 and errno. `is_child` tells that the thread leads a
/// child process of the caller, who then reaps it.
int linux_write_as_tracer(pid_t thread, int is_child, uint64_t address, const void *bytes, size_t count);

/// Sends SIGSTOP to one thread, which then stops its whole process: 0, or -1 and errno.
int linux_stop_thread(pid_t process, pid_t thread);

/// Returns a pidfd through which a thread's descriptors can be taken, or -1 and errno.
int linux_open_thread(pid_t thread);

/// pidfd_getfd(2): a duplicate of another process's descriptor, or -1 and errno.
int linux_take_descriptor(int process, int number);

/// Whether this is a TCP socket that is neither connected nor listening.
int linux_is_unused_tcp(int socket);

/// A TCP socket of any process.
struct linux_tcp_socket {
    /// 0 while no process has it, because the connection waits to be accepted.
    uint32_t inode;
    /// Unread bytes; for a listener, the number of connections that wait to be accepted.
    uint32_t waiting;
    /// The index of the device to which the socket is tied; 0 for none.
    uint32_t device;
};

/// Finds a TCP socket by its addresses (sock_diag(7)), which are of the same family; a listener if `remote` is NULL. 0, or
/// -1 and errno; ENOENT if there is none, or if the kernel cannot look for it.
int linux_find_tcp_socket(const struct sockaddr *local, const struct sockaddr *remote, struct linux_tcp_socket *found);

/// Looks for the socket that would receive a datagram: 0, or -1 and errno, as from linux_find_tcp_socket.
int linux_find_udp_socket(const struct sockaddr *source, const struct sockaddr *destination);

// Datagrams.

enum {
    /// The most pieces of a payload, and the most bytes of control messages, that are read from a caller.
    LINUX_DATAGRAM_PIECES = 1022,
    LINUX_DATAGRAM_CONTROL_BYTES = 1024,
    /// The size of a buffer that holds any datagram with its address and its control messages.
    LINUX_DATAGRAM_BUFFER_BYTES = 68 << 10,
};

/// UDP_SEGMENT.
extern const int LINUX_UDP_SEGMENT;

/// A datagram with everything that its sender has given to the kernel.
struct linux_datagram {
    struct sockaddr_storage address;
    /// 0 if the datagram goes to the peer of a connected socket.
    socklen_t address_bytes;
    int flags;
    const void *payload;
    size_t payload_bytes;
    const void *control;
    size_t control_bytes;
};

/// Copies the first bytes of the datagram's last control message of a kind, and returns whether it has one.
int linux_control_message(const struct linux_datagram *datagram, int level, int type, void *value, size_t bytes);

/// Returns how many datagrams a call of the kind LINUX_CALL_SEND has.
int linux_datagram_count(const struct linux_call *call);

/// Reads one of them into an aligned buffer of LINUX_DATAGRAM_BUFFER_BYTES: 0, or -1 and errno.
int linux_read_datagram(const struct linux_call *call, int index, void *buffer, struct linux_datagram *datagram);

/// Whether the call is sendmmsg(2), which returns the number of datagrams, and stores the size of each.
int linux_is_batch(const struct linux_call *call);

/// Stores the size of a sent datagram as sendmmsg(2) does: 0, or -1 and errno.
int linux_note_sent_bytes(const struct linux_call *call, int index, unsigned bytes);

/// Sends a datagram without waiting: its size, or -1 and errno. With a `source`, the datagram comes from that address of
/// this machine, whatever its control messages say.
ssize_t linux_send_datagram(int socket, const struct linux_datagram *datagram, const struct sockaddr *source);

// Packets with descriptors, over Unix sockets.

/// The most descriptors of a packet.
enum { LINUX_PACKET_DESCRIPTORS = 4 };

/// Sends a packet without waiting: its size, or -1 and errno.
ssize_t linux_send_packet(int socket, const void *bytes, size_t count, const int *descriptors, int descriptor_count);

/// Receives a packet without waiting: its size, or -1 and errno. `descriptors` has room for LINUX_PACKET_DESCRIPTORS.
ssize_t linux_receive_packet(int socket, void *bytes, size_t count, int *descriptors, int *descriptor_count);

// Terminals without a screen and a keyboard (pts(4)).

/// Opens a new terminal: the descriptor from which its output can be read, or -1 and errno.
int linux_terminal(void);

/// Opens the end that programs write to: a descriptor, or -1 and errno. It does not become the caller's terminal.
int linux_terminal_end(int terminal);

// Files.

/// What to bring to the disk: the content of a file and, unless `folder` is -1, everything directly in that folder.
struct linux_synchronisation {
    int32_t file, folder;
};

/// Waits until the request's files are on the disk. Returns 0 or an error number.
int linux_synchronise(struct linux_synchronisation request);

/// Starts a thread that reads requests for `linux_synchronise` from one pipe, and writes each result into another as an
/// `int32_t`. The thread ends when `requests` is closed. Returns 0, or -1 and errno.
int linux_start_synchroniser(int *requests, int *results);

// Host names.

/// The most addresses that a lookup returns.
enum { LINUX_HOST_ADDRESSES = 128 };

/// What a lookup writes into its pipe: an address, or why there is none.
struct linux_host_address {
    /// AF_INET or AF_INET6.
    int32_t family;
    /// A code for ``linux_look_up_problem``, or 0.
    int32_t problem;
    /// In network byte order; four of them for IPv4.
    uint8_t bytes[16];
};

/// Starts to look up a host name on another thread (getaddrinfo(3)). Returns a pipe from which the results can be read
/// without blocking, or -1 and errno.
int linux_look_up(const char *host);

/// Describes the code of a problem.
const char *linux_look_up_problem(int problem);
